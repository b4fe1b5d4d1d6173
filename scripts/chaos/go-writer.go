// This program puts new keys with etcd's Go client until its standard input ends. It calls Put once
// for each key, so a key with version 2 was repeated by the client itself. For each put, it prints
// the key and "ok" or the error. go-client.ts runs it.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// The puts overlap, so that the server is awake when a deadline is near. An idle server sleeps
// until its next timer, which then never fires early.
const putInterval = 3 * time.Millisecond

// Each put with an outdated token logs in again, so unlimited puts would overload a slow machine.
const pendingPutsMax = 100

func main() {
	endpoints := flag.String("endpoints", "", "the endpoints, separated by commas")
	prefix := flag.String("prefix", "", "the prefix of the keys")
	user := flag.String("user", "", "NAME:PASSWORD, if authentication is enabled")
	timeout := flag.Duration("timeout", time.Second, "the timeout of each put")
	flag.Parse()

	name, password, _ := strings.Cut(*user, ":")
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   strings.Split(*endpoints, ","),
		Username:    name,
		Password:    password,
		DialTimeout: time.Minute,
		Logger:      zap.NewNop(),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	inputEnded := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(inputEnded)
	}()

	slots := make(chan struct{}, pendingPutsMax)
	var puts sync.WaitGroup
	defer puts.Wait()
	for count := 0; ; count++ {
		select {
		case <-inputEnded:
			return
		case <-time.After(putInterval):
		}
		slots <- struct{}{}
		puts.Add(1)
		go func(key string) {
			defer puts.Done()
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(context.Background(), *timeout)
			defer cancel()
			if _, err := client.Put(ctx, key, "value"); err != nil {
				fmt.Printf("%s %q\n", key, err)
			} else {
				fmt.Println(key, "ok")
			}
		}(fmt.Sprint(*prefix, count))
	}
}
