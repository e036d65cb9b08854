// The gRPC load of `npm run bench`. Each caller has one request in flight. Callers share one connection to each endpoint,
// as the goroutines of a program share their client. Any failed call ends the program.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"sort"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// The distance between consecutive keys, as in the loads of wrk.
const stride = 7

func generateLoad(arguments []string) {
	flags := flag.NewFlagSet("load", flag.ExitOnError)
	endpoints := flags.String("endpoints", "", "separated by commas")
	callers := flags.Int("callers", 1, "requests in flight")
	duration := flags.Duration("duration", time.Second, "")
	putEvery := flags.Int("put-every", 1, "every nth request is a put, and the others are gets; 0: only gets")
	keys := flags.Int("keys", 1, "the number of keys, which must exist")
	valueBytes := flags.Int("value-bytes", 0, "")
	check(flags.Parse(arguments))

	request := func(client *clientv3.Client, index int) {
		key := fmt.Sprintf("bench-%06d", index*stride%*keys)
		if *putEvery > 0 && index%*putEvery == 0 {
			must(client.Put(context.Background(), key, key+strings.Repeat(".", *valueBytes-len(key))))
		} else if found := must(client.Get(context.Background(), key)).Kvs; len(found) != 1 || len(found[0].Value) != *valueBytes {
			check(fmt.Errorf("%s has no value of %d bytes", key, *valueBytes))
		}
	}
	var clients []*clientv3.Client
	for _, endpoint := range strings.Split(*endpoints, ",") {
		client := connect(endpoint)
		must(client.Get(context.Background(), "bench"))
		clients = append(clients, client)
	}

	var latencies []time.Duration
	var mutex sync.Mutex
	var running sync.WaitGroup
	began, usedBefore := time.Now(), processorTime()
	for caller := 0; caller < *callers; caller++ {
		running.Add(1)
		go func(caller int) {
			defer running.Done()
			var own []time.Duration
			for index := caller * *keys / *callers; len(own) == 0 || time.Since(began) < *duration; index++ {
				sent := time.Now()
				request(clients[caller%len(clients)], index)
				own = append(own, time.Since(sent))
			}
			mutex.Lock()
			defer mutex.Unlock()
			latencies = append(latencies, own...)
		}(caller)
	}
	running.Wait()
	seconds, used := time.Since(began).Seconds(), processorTime()-usedBefore
	sort.Slice(latencies, func(a, b int) bool { return latencies[a] < latencies[b] })
	check(json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"requests": float64(len(latencies)),
		"seconds":  seconds,
		"p50Ms":    latencies[len(latencies)/2].Seconds() * 1e3,
		"p99Ms":    latencies[len(latencies)*99/100].Seconds() * 1e3,
		"cpuMs":    used.Seconds() * 1e3,
	}))
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
