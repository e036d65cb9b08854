// Proposes a value, registers and looks up a service, and measures this machine's clock: go run . ID VALUE SERVICE
package main

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"syscall"
	"time"
)

var synod = os.Getenv("SYNOD_URL")

// Synod responds within 5 s, unless a request has a `wait`: add that to the timeout.
// After a redirect, Go would repeat a write as a GET, and report success.
var client = &http.Client{
	Timeout:       15 * time.Second,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// A refusal is a response with an error status. Synod's JSON fills the exported fields.
type refusal struct {
	status        int
	text          string
	Code, Outcome string
	Retryable     bool
}

func (r *refusal) Error() string { return r.text }

// mayBeUnstored is true if Synod may not have stored the refusal under the key. It then says nothing about other attempts.
func (r *refusal) mayBeUnstored() bool {
	return r.status == 401 || r.status == 403 || r.status == 413 || r.status == 429 || r.status >= 500 ||
		r.Code == "namespace-deleted"
}

// sendOnce decodes a successful response into result. After an error, it says whether a retry may succeed.
func sendOnce(method, path, key string, body []byte, result any) (retry bool, err error) {
	request, err := http.NewRequest(method, synod+path, bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	// In lower case, net/http does not see the key. Otherwise it would repeat a broken attempt, and hide that from send.
	request.Header["idempotency-key"] = []string{key}
	request.Header.Set("Authorization", "Bearer "+os.Getenv("SYNOD_TOKEN"))
	response, err := client.Do(request)
	if err != nil {
		return true, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return true, err
	}
	if response.StatusCode < 300 {
		return false, json.Unmarshal(text, result)
	}
	problem := &refusal{
		status:    response.StatusCode,
		text:      fmt.Sprintf("%s %s%s", response.Status, response.Header.Get("Location"), text),
		Retryable: response.StatusCode >= 500 || response.StatusCode == 429,
	}
	_ = json.Unmarshal(text, problem) // a proxy's error is not JSON, so its status decides
	// With 502, 504 or 52x, Cloudflare asks for minutes, although the next request may succeed.
	mustWait := problem.Retryable && (response.StatusCode < 500 || response.StatusCode == 503)
	if seconds, err := strconv.Atoi(response.Header.Get("Retry-After")); err == nil && mustWait {
		time.Sleep(time.Duration(seconds) * time.Second)
	}
	return problem.Retryable, problem
}

var errUnknown = errors.New("the write may have taken effect, or may still")

// send makes up to 20 attempts with one idempotency key, so that a write takes effect at most once.
// If a write has failed and its outcome is unknown, errors.Is(err, errUnknown) is true.
func send(method, path string, body []byte, result any) error {
	key := make([]byte, 16)
	if _, err := rand.Read(key); err != nil {
		return err
	}
	isInDoubt := false // whether an attempt may have taken effect
	for attempt := 1; ; attempt++ {
		retry, err := sendOnce(method, path, fmt.Sprintf("%x", key), body, result)
		if err == nil {
			return nil
		}
		var refused *refusal
		if errors.As(err, &refused) && refused.Outcome == "not-applied" {
			isInDoubt = isInDoubt && (refused.Retryable || refused.mayBeUnstored())
		} else if !errors.Is(err, syscall.ECONNREFUSED) {
			isInDoubt = method != "GET"
		}
		if !retry || attempt == 20 {
			if isInDoubt {
				return fmt.Errorf("%w. The last attempt got %v", errUnknown, err)
			}
			return err
		}
		log.Println(method, path, err)
		time.Sleep(500 * time.Millisecond)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func nowMs() float64 { return float64(time.Now().UnixMicro()) / 1000 }

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: go run . ID VALUE SERVICE")
	}
	if synod == "" {
		synod = "http://127.0.0.1:8787"
	}
	id, value, service := url.PathEscape(os.Args[1]), os.Args[2], url.PathEscape(os.Args[3])

	var decision struct {
		Value string
		Yours bool
	}
	check(send("PUT", "/decisions/"+id, []byte(value), &decision))
	if decision.Yours {
		fmt.Println("won:", decision.Value)
	} else {
		fmt.Println("lost to:", decision.Value)
	}

	// A server then renews three times per ttl with POST /services, and only logs an error.
	instance := []byte(`{"address":"127.0.0.1","port":8080,"ttl":600}`)
	check(send("PUT", "/services/"+service+"/"+service+"-go", instance, &struct{}{}))
	var lookup struct {
		Instances []struct {
			Instance, Address string
			Port              int
		}
	}
	check(send("GET", "/services/"+service, nil, &lookup))
	for _, one := range lookup.Instances {
		fmt.Println(one.Instance, one.Address, one.Port)
	}

	// The shortest delay has the smallest error. A time needs float64: a float32 is up to a minute off.
	var offset, delay, radius float64
	for sample := 0; sample < 8; sample++ {
		var reading struct {
			T2, T3 float64
			Radius float64 `json:"radius_ms"`
		}
		t1 := nowMs()
		check(send("GET", "/time", nil, &reading))
		t4 := nowMs()
		if measured := (t4 - t1) - (reading.T3 - reading.T2); sample == 0 || measured < delay {
			offset, delay, radius = ((reading.T2-t1)+(reading.T3-t4))/2, measured, reading.Radius
		}
	}
	fmt.Printf("offset %.1f ms, delay %.1f ms, error at most %.1f ms\n", offset, delay, delay/2+radius)
}
