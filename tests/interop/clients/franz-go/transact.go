package main

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Call is a line of the script of the step transact.
type Call struct {
	Do, Producer, Topic, To, Isolation string
	Values                             []string
	Count                              int
	Commit                             bool
}

func transact(bootstrap string, request Request) any {
	producers := map[string]*kgo.Client{}
	answers := []any{}
	for _, call := range request.Script {
		var answer any
		var err error
		producer := producers[call.Producer]
		switch call.Do {
		case "init":
			producers[call.Producer] = connect(bootstrap, kgo.TransactionalID(request.ID))
			_, _, err = producers[call.Producer].ProducerID(deadline())
		case "begin":
			err = producer.BeginTransaction()
		case "send":
			records := []*kgo.Record{}
			for _, value := range call.Values {
				records = append(records, &kgo.Record{Topic: call.Topic, Value: []byte(value)})
			}
			err = producer.ProduceSync(deadline(), records...).FirstErr()
		case "commit", "abort":
			err = producer.EndTransaction(deadline(), call.Do == "commit")
		case "read":
			answer, err = readValues(bootstrap, call)
		case "copy":
			err = copyRecords(bootstrap, request, call)
		}
		if err != nil {
			answer = err.Error()
		}
		answers = append(answers, answer)
	}
	return answers
}

func readValues(bootstrap string, call Call) ([]string, error) {
	isolation := kgo.ReadUncommitted()
	if call.Isolation == "read_committed" {
		isolation = kgo.ReadCommitted()
	}
	client := connect(bootstrap, kgo.ConsumeTopics(call.Topic), kgo.FetchIsolationLevel(isolation), kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	records, err := pollRecords(client, call.Count)
	values := []string{}
	for _, record := range records {
		values = append(values, string(record.Value))
	}
	return values, err
}

// copyRecords has its own producer: here one client is both the member and the producer.
func copyRecords(bootstrap string, request Request, call Call) error {
	options := []kgo.Opt{
		kgo.SeedBrokers(bootstrap), kgo.TransactionalID(request.ID), kgo.ConsumerGroup(request.ID), kgo.ConsumeTopics(call.Topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(100 * time.Millisecond),
	}
	session, err := kgo.NewGroupTransactSession(append(options, login()...)...)
	check(err)
	defer session.Close()
	records, err := pollRecords(session, call.Count)
	if err != nil {
		return err
	}
	check(session.Begin())
	for _, record := range records {
		if err := session.ProduceSync(deadline(), &kgo.Record{Topic: call.To, Value: bytes.ToUpper(record.Value)}).FirstErr(); err != nil {
			return err
		}
	}
	committed, err := session.End(deadline(), kgo.TransactionEndTry(call.Commit))
	if err == nil && committed != call.Commit {
		return fmt.Errorf("committed: %v", committed)
	}
	return err
}

type poller interface {
	PollRecords(context.Context, int) kgo.Fetches
}

func pollRecords(client poller, count int) ([]*kgo.Record, error) {
	records := []*kgo.Record{}
	for ctx := deadline(); len(records) < count; {
		fetches := client.PollRecords(ctx, count-len(records))
		if err := fetches.Err(); err != nil {
			return records, err
		}
		records = append(records, fetches.Records()...)
	}
	return records, nil
}
