// Uses clientv3 and its recipes on an empty store, and prints what each step returned. The output must be the same for
// etcd and for the bridge. It contains revisions, so concurrent steps wait for each other.
package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

var ctx = context.Background()

// Long enough that no lease ends because the machine is slow.
const longTTL = 600

func useClient(endpoint string) {
	client := connect(endpoint)
	for _, part := range []func(*clientv3.Client){keys, watches, leases, mutexes, elections, transactionalMemory} {
		part(client)
	}
	check(client.Close())
}

func say(step string, results ...any) {
	fmt.Println(append([]any{step + ":"}, results...)...)
}

func shown(pairs ...*mvccpb.KeyValue) (texts []string) {
	for _, pair := range pairs {
		if pair != nil {
			texts = append(texts, fmt.Sprintf("%q=%q@%d,%d,%d", pair.Key, pair.Value, pair.CreateRevision, pair.ModRevision, pair.Version))
		}
	}
	return texts
}

func untilCount(client *clientv3.Client, prefix string, count int64) {
	for must(client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())).Count != count {
		time.Sleep(20 * time.Millisecond)
	}
}

func newSession(client *clientv3.Client) *concurrency.Session {
	return must(concurrency.NewSession(client, concurrency.WithTTL(longTTL)))
}

func keys(client *clientv3.Client) {
	for _, key := range []string{"k/b", "k/a", "k/\xff\x00"} {
		must(client.Put(ctx, key, "\x00"+key))
	}
	put := must(client.Put(ctx, "k/a", "second", clientv3.WithPrevKV()))
	say("put", put.Header.Revision, shown(put.PrevKv))
	page := must(client.Get(ctx, "k/", clientv3.WithPrefix(), clientv3.WithLimit(2)))
	say("page", shown(page.Kvs...), page.More, page.Count)
	say("past", shown(must(client.Get(ctx, "k/a", clientv3.WithRev(put.Header.Revision-1))).Kvs...))
	for attempt := 0; attempt < 2; attempt++ {
		unchanged := clientv3.Compare(clientv3.ModRevision("k/a"), "=", put.Header.Revision)
		txn := must(client.Txn(ctx).If(unchanged).Then(clientv3.OpPut("k/a", "third")).Else(clientv3.OpGet("k/a")).Commit())
		say("txn", txn.Succeeded, shown(txn.Responses[0].GetResponseRange().GetKvs()...))
	}
	must(client.Compact(ctx, put.Header.Revision))
	// The client returns these values only if both code and text are etcd's.
	_, err := client.Get(ctx, "k/a", clientv3.WithRev(1))
	say("compacted", err == rpctypes.ErrCompacted)
	_, err = client.Get(ctx, "k/a", clientv3.WithRev(1000))
	say("future", err == rpctypes.ErrFutureRev)
	_, err = client.Put(ctx, "", "")
	say("empty key", err == rpctypes.ErrEmptyKey)
	_, err = client.Put(ctx, "k/large", strings.Repeat("x", 1_700_000))
	say("too large", err == rpctypes.ErrRequestTooLarge)
	large := strings.Repeat("0123456789", 150_000)
	must(client.Put(ctx, "large", large))
	say("large", string(must(client.Get(ctx, "large")).Kvs[0].Value) == large)
	deleted := must(client.Delete(ctx, "k/", clientv3.WithPrefix(), clientv3.WithPrevKV()))
	say("delete", deleted.Deleted, shown(deleted.PrevKvs...))
}

func sayEvents(step string, watch clientv3.WatchChan, count int) {
	for count > 0 {
		response, open := <-watch
		if check(response.Err()); !open {
			check(fmt.Errorf("%s: the watch has ended", step))
		}
		for _, event := range response.Events {
			say(step, event.Type, shown(event.Kv), shown(event.PrevKv))
			count--
		}
	}
}

func watches(client *clientv3.Client) {
	// Watches with the same context share a stream. Kubernetes also requires a leader.
	watching, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	first := must(client.Put(ctx, "w/a", "1")).Header.Revision
	past := client.Watch(watching, "w/", clientv3.WithPrefix(), clientv3.WithRev(first), clientv3.WithPrevKV())
	deletions := client.Watch(watching, "w/a", clientv3.WithFilterPut(), clientv3.WithCreatedNotify())
	say("created", (<-deletions).Created)
	must(client.Txn(ctx).Then(clientv3.OpPut("w/a", "2"), clientv3.OpPut("w/b", "3")).Commit())
	must(client.Delete(ctx, "w/a"))
	sayEvents("watch from the past", past, 4)
	sayEvents("watch of deletions", deletions, 1)
	last := must(client.Put(ctx, "elsewhere", "")).Header.Revision
	for reached := int64(0); reached < last; {
		check(client.RequestProgress(watching))
		select {
		case progress := <-past:
			reached = progress.Header.Revision
		case <-time.After(100 * time.Millisecond):
		}
	}
	say("progress", last)
	compacted := <-client.Watch(watching, "w/a", clientv3.WithRev(1))
	say("compacted watch", compacted.Err() == rpctypes.ErrCompacted, compacted.CompactRevision)
}

func leases(client *clientv3.Client) {
	lease := must(client.Grant(ctx, longTTL)).ID
	must(client.Put(ctx, "leased", "", clientv3.WithLease(lease)))
	say("renewed", must(client.KeepAliveOnce(ctx, lease)).TTL)
	state := must(client.TimeToLive(ctx, lease, clientv3.WithAttachedKeys()))
	say("time to live", state.GrantedTTL, state.TTL > 0, fmt.Sprintf("%q", state.Keys))
	all := must(client.Leases(ctx)).Leases
	say("leases", len(all), all[0].ID == lease)
	must(client.Revoke(ctx, lease))
	_, err := client.KeepAliveOnce(ctx, lease)
	say("revoked", err == rpctypes.ErrLeaseNotFound, must(client.Get(ctx, "leased")).Count)
}

func mutexes(client *clientv3.Client) {
	sessions := []*concurrency.Session{newSession(client), newSession(client), newSession(client)}
	var locks []*concurrency.Mutex
	acquired := make(chan int)
	for index, session := range sessions {
		lock := concurrency.NewMutex(session, "lock")
		locks = append(locks, lock)
		go func(index int) {
			check(lock.Lock(ctx))
			acquired <- index
		}(index)
		untilCount(client, "lock/", int64(index+1))
	}
	sayOwners := func(step string) {
		results := []any{<-acquired}
		for _, lock := range locks {
			results = append(results, must(client.Txn(ctx).If(lock.IsOwner()).Commit()).Succeeded)
		}
		select {
		case other := <-acquired:
			check(fmt.Errorf("%d also has the lock", other))
		default:
			say(step, results...)
		}
	}
	sayOwners("lock")
	check(locks[0].Unlock(ctx))
	sayOwners("lock after an unlock")
	must(client.Revoke(ctx, sessions[1].Lease()))
	sayOwners("lock after a revocation")
	check(sessions[0].Close())
	check(sessions[2].Close())
}

func elections(client *clientv3.Client) {
	sessions := []*concurrency.Session{newSession(client), newSession(client)}
	first, second := concurrency.NewElection(sessions[0], "election"), concurrency.NewElection(sessions[1], "election")
	_, err := first.Leader(ctx)
	say("no leader", err == concurrency.ErrElectionNoLeader)
	check(first.Campaign(ctx, "first"))
	observing, cancel := context.WithCancel(ctx)
	defer cancel()
	observed := second.Observe(observing)
	say("observed", string((<-observed).Kvs[0].Value))
	elected := make(chan error)
	go func() { elected <- second.Campaign(ctx, "second") }()
	untilCount(client, "election/", 2)
	check(first.Proclaim(ctx, "proclaimed"))
	say("observed", string((<-observed).Kvs[0].Value))
	check(first.Resign(ctx))
	check(<-elected)
	say("observed", string((<-observed).Kvs[0].Value))
	say("leader", string(must(first.Leader(ctx)).Kvs[0].Value))
	say("resigned", first.Proclaim(ctx, "late") == concurrency.ErrElectionNotLeader)
	for _, session := range sessions {
		check(session.Close())
	}
}

func transactionalMemory(client *clientv3.Client) {
	var running sync.WaitGroup
	for writer := 0; writer < 8; writer++ {
		running.Add(1)
		go func() {
			defer running.Done()
			must(concurrency.NewSTM(client, func(memory concurrency.STM) error {
				count, _ := strconv.Atoi(memory.Get("counter"))
				memory.Put("counter", strconv.Itoa(count+1))
				return nil
			}))
		}()
	}
	running.Wait()
	say("counter", shown(must(client.Get(ctx, "counter")).Kvs...))
}
