// Package output has the arguments and the output format of the consumers. See ../../../README.md.
package output

import (
	"fmt"
	"log"
	"net/url"
	"os"
	"strings"
)

var (
	Brokers = strings.Split(os.Args[1], ",")
	Rack    = os.Args[2]
	Topics  = os.Args[3:]
)

// Record escapes the value, because kafka-go also delivers transaction markers, which are binary.
func Record(topic string, offset int64, value []byte) {
	text := url.QueryEscape(string(value))
	if len(value) == 0 {
		text = "null"
	}
	fmt.Println("record", topic, offset, text)
}

func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
