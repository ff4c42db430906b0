// etcd's lock under the loads of recipe-load, with the same names and the same line of result.
//
// Each line "lock|handoff-N HOSTS SECONDS" of the standard input starts one measurement.
//
// Each contender has a connection and a lease of its own. Like a ZooKeeper client it talks to one member, chosen by chance.
package main

import (
	"bufio"
	"context"
	"fmt"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const (
	warmUp   = time.Second
	patience = 10 * time.Second
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcd_load:", err)
		os.Exit(1)
	}
}

// count takes completions until the least time has passed and isEnough agrees, or patience is over too.
func count(completions <-chan struct{}, least time.Duration, isEnough func(runs int) bool) (int, time.Duration) {
	begin, overdue := time.Now(), time.After(least+patience)
	for runs := 0; ; {
		select {
		case <-completions:
			if runs++; time.Since(begin) >= least && isEnough(runs) {
				return runs, time.Since(begin)
			}
		case <-overdue:
			return runs, time.Since(begin)
		}
	}
}

// rate counts whole turns, as RateWindow.swift does.
func rate(sessions []*concurrency.Session, length time.Duration) float64 {
	key := fmt.Sprintf("/etcd-load-%x", time.Now().UnixNano())
	running, stop := context.WithCancel(context.Background())
	defer stop()
	completions := make(chan struct{}, len(sessions))
	for _, session := range sessions {
		go func(lock *concurrency.Mutex) {
			for {
				err := lock.Lock(running)
				if err == nil {
					err = lock.Unlock(running)
				}
				if running.Err() != nil {
					return
				}
				check(err)
				completions <- struct{}{}
			}
		}(concurrency.NewMutex(session, key))
	}
	count(completions, warmUp, func(runs int) bool { return runs >= len(sessions) })
	runs, took := count(completions, length, func(runs int) bool { return runs%len(sessions) == 0 })
	if runs == 0 {
		check(fmt.Errorf("nothing was completed within the measured time"))
	}
	return float64(runs) / took.Seconds()
}

func main() {
	rand.Seed(time.Now().UnixNano())
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		measure(strings.Fields(input.Text()))
	}
}

func measure(words []string) {
	if len(words) != 3 {
		check(fmt.Errorf("a line must be: lock|handoff-N HOSTS SECONDS"))
	}
	name, hosts, contenders := words[0], strings.Split(words[1], ","), 1
	seconds, err := strconv.ParseFloat(words[2], 64)
	check(err)
	if name != "lock" {
		contenders, err = strconv.Atoi(strings.TrimPrefix(name, "handoff-"))
		check(err)
	}
	sessions := make([]*concurrency.Session, contenders)
	for index := range sessions {
		host := hosts[rand.Intn(len(hosts))]
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{host}, DialTimeout: patience})
		check(err)
		sessions[index], err = concurrency.NewSession(client, concurrency.WithTTL(30))
		check(err)
	}
	result := rate(sessions, time.Duration(seconds*float64(time.Second)))
	var closing sync.WaitGroup
	for _, session := range sessions {
		closing.Add(1)
		go func(session *concurrency.Session) {
			defer closing.Done()
			check(session.Close())
			session.Client().Close()
		}(session)
	}
	closing.Wait()
	fmt.Printf("%s %.5g /s\n", name, result)
}
