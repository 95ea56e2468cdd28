// Puts each key once with etcd's Go client, with deadlines so short that many puts time out. Prints how many did.
// Usage: short-deadlines ENDPOINT...
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	wantedTimeouts = 500
	putsMax        = 100000
)

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:]})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	timeouts := 0
	for put := 0; timeouts < wantedTimeouts && put < putsMax; put++ {
		// The deadlines cycle from 0.1 to 4 ms, so that some expire during a commit on any machine.
		ctx, cancel := context.WithTimeout(context.Background(), time.Duration(1+put%40)*100*time.Microsecond)
		_, err := client.Put(ctx, fmt.Sprint("key/", put), "")
		cancel()
		if err != nil {
			timeouts++
		}
	}
	// This put succeeds only after the member has worked through the earlier ones.
	if _, err := client.Put(context.Background(), "key/last", ""); err != nil {
		log.Fatal(err)
	}
	fmt.Println(timeouts)
}
