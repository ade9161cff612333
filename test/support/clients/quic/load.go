package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"time"
)

type loadOptions struct {
	options
	URL string
	// Streams are per connection.
	Connections, Streams, PauseMs, TimeoutMs int
	// 0 runs until stdin closes.
	Seconds float64
}

// A client is replaced after a failure, as a browser drops a connection that has stalled.
func load(o loadOptions) {
	var lock sync.Mutex
	var workers sync.WaitGroup
	var tally struct {
		Ok     int64          `json:"ok"`
		Bytes  int64          `json:"bytes"`
		Failed map[string]int `json:"failed"`
	}
	tally.Failed = map[string]int{}
	running, stop := context.WithCancel(context.Background())
	if o.Seconds > 0 {
		time.AfterFunc(time.Duration(o.Seconds*float64(time.Second)), stop)
	} else {
		go func() { io.Copy(io.Discard, os.Stdin); stop() }()
	}
	for range o.Connections {
		transport := o.client()
		defer transport.Close()
		for range o.Streams {
			workers.Go(func() {
				client := &http.Client{Transport: transport, Timeout: time.Duration(o.TimeoutMs) * time.Millisecond}
				for running.Err() == nil {
					size, err := get(client, o.URL)
					lock.Lock()
					if tally.Bytes += size; err == nil {
						tally.Ok++
					} else {
						tally.Failed[err.Error()]++
						client.Transport = o.client()
					}
					lock.Unlock()
					time.Sleep(time.Duration(o.PauseMs) * time.Millisecond)
				}
			})
		}
	}
	workers.Wait()
	json.NewEncoder(os.Stdout).Encode(tally)
}

func get(client *http.Client, url string) (int64, error) {
	response, err := client.Get(url)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("status %d", response.StatusCode)
	}
	return io.Copy(io.Discard, response.Body)
}
