// The peer of the benchmark row `aggregation`. It calls three APIs at once, keeps some fields of each item, and joins the
// lists. Like a gateway, it does not know the types of the responses, and keeps the digits of numbers.
//
// Usage: go-aggregator LISTEN_ADDRESS ORIGIN_URL
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"sync"
)

type item = map[string]any

var (
	apis   = []string{"users", "orders", "news"}
	fields = []string{"id", "name", "price", "tags"}
	client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true}}
)

func fetch(url string) ([]item, error) {
	response, err := client.Get(url)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: status %d", url, response.StatusCode)
	}
	var body struct{ Items []item }
	decoder := json.NewDecoder(response.Body)
	decoder.UseNumber()
	if err := decoder.Decode(&body); err != nil {
		return nil, err
	}
	for index, whole := range body.Items {
		picked := make(item, len(fields))
		for _, field := range fields {
			picked[field] = whole[field]
		}
		body.Items[index] = picked
	}
	return body.Items, nil
}

func aggregate(writer http.ResponseWriter, request *http.Request) {
	lists, failures := make([][]item, len(apis)), make([]error, len(apis))
	var calls sync.WaitGroup
	for index, api := range apis {
		calls.Add(1)
		go func() {
			defer calls.Done()
			lists[index], failures[index] = fetch(os.Args[2] + "/" + api + request.URL.Path)
		}()
	}
	calls.Wait()
	page := make(map[string][]item, len(apis))
	for index, api := range apis {
		if failures[index] != nil {
			http.Error(writer, failures[index].Error(), http.StatusBadGateway)
			return
		}
		page[api] = lists[index]
	}
	writer.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(writer).Encode(page); err != nil {
		log.Print(err)
	}
}

func main() {
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(aggregate)))
}
