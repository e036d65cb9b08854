// Sends a file with Go's HTTP client, and prints the status or the error. Arguments: URL, token, file.
package main

import (
	"bytes"
	"fmt"
	"log"
	"net/http"
	"os"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	request := must(http.NewRequest("PUT", os.Args[1], bytes.NewReader(must(os.ReadFile(os.Args[3])))))
	request.Header.Set("Authorization", "Bearer "+os.Args[2])
	fmt.Print(must(http.DefaultClient.Do(request)).StatusCode)
}
