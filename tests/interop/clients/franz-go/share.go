package main

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// share reads as a member of a share group, and returns what was delivered.
func share(bootstrap string, request Request) any {
	onAcks := func(_ *kgo.Client, results kgo.ShareAckResults) { check(results.Error()) }
	client := connect(bootstrap, kgo.ShareGroup(request.Group), kgo.ConsumeTopics(request.Topic),
		kgo.ShareAckCallback(onAcks), kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	ctx := deadline()
	delivered := [][]any{}
	for len(delivered) < request.Count {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			delivered = append(delivered, []any{record.Offset, record.DeliveryCount(), string(record.Value)})
			record.Ack(outcome(record, request))
		}
		check(client.FlushAcks(ctx))
	}
	return delivered
}

func outcome(record *kgo.Record, request Request) kgo.AckStatus {
	switch {
	case record.Offset == request.Release && record.DeliveryCount() == 1:
		return kgo.AckRelease
	case record.Offset == request.Reject:
		return kgo.AckReject
	}
	return kgo.AckAccept
}
