// franz-go's client of schema registries, with hamba/avro. See ../../README.md for the steps.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
)

type city struct {
	Name    string `json:"name" avro:"name"`
	People  int    `json:"people" avro:"people"`
	Country string `json:"country,omitempty" avro:"country"`
}

type schemasRequest struct {
	Versions map[string][]string
	Cities   []city
	Topics   map[string]string
	Written  []struct{ Records [][]byte }
}

func sure[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// schemas runs one step against the registry at this address.
func schemas(step, url string) {
	var request schemasRequest
	sure(0, json.NewDecoder(os.Stdin).Decode(&request))
	registry := sure(sr.NewClient(sr.URLs(url)))
	steps := map[string]func(*sr.Client, schemasRequest) map[string]any{"write": writeCities, "read": readCities}
	sure(0, json.NewEncoder(os.Stdout).Encode(steps[step](registry, request)))
}

// Each version is parsed by itself, since all have the same name.
func parseAvro(text string) avro.Schema {
	return sure(avro.ParseWithCache(text, "", &avro.SchemaCache{}))
}

func writeCities(registry *sr.Client, request schemasRequest) map[string]any {
	answer := map[string]any{}
	for name, kind := range map[string]sr.SchemaType{"AVRO": sr.TypeAvro, "JSON": sr.TypeJSON} {
		register := func(at int) (sr.SubjectSchema, error) {
			schema := sr.Schema{Schema: request.Versions[name][at], Type: kind}
			return registry.CreateSchema(context.Background(), request.Topics[name]+"-value", schema)
		}
		var records [][]byte
		for at, one := range request.Cities {
			version := sure(register(at))
			payload := sure(json.Marshal(one))
			if kind == sr.TypeAvro {
				payload = sure(avro.Marshal(parseAvro(version.Schema.Schema), one))
			}
			records = append(records, append(sure(new(sr.ConfluentHeader).AppendEncode(nil, version.ID, nil)), payload...))
		}
		_, refusal := register(2)
		answer[name] = map[string]any{"records": records, "refusal": fmt.Sprint(refusal)}
	}
	return answer
}

func readCities(registry *sr.Client, request schemasRequest) map[string]any {
	all := make([][]city, len(request.Written))
	for at, written := range request.Written {
		for _, record := range written.Records {
			id, payload, err := new(sr.ConfluentHeader).DecodeID(record)
			schema := sure(registry.SchemaByID(context.Background(), sure(id, err)))
			var one city
			if schema.Type == sr.TypeAvro {
				sure(0, avro.Unmarshal(parseAvro(schema.Schema), payload, &one))
			} else {
				sure(0, json.Unmarshal(payload, &one))
			}
			all[at] = append(all[at], one)
		}
	}
	return map[string]any{"cities": all}
}
