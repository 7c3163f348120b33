"""The serializers of confluent-kafka. See ../../README.md for the steps."""

import base64
import json
import sys

from confluent_kafka import KafkaError, Producer
from confluent_kafka import schema_registry as sr
from confluent_kafka.admin import AdminClient, NewTopic
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

registry = sr.SchemaRegistryClient({"url": sys.argv[2]})


def message_class(version):
    """City in one of its three versions. protoc is not here, so its descriptor is put together by hand."""
    field = descriptor_pb2.FieldDescriptorProto
    types = [field.TYPE_STRING, field.TYPE_STRING if version == 2 else field.TYPE_INT32, field.TYPE_STRING]
    file = descriptor_pb2.FileDescriptorProto(name="city.proto", package="geo", syntax="proto3")
    city = file.message_type.add(name="City")
    for index, name in enumerate(["name", "people", "country"][: 3 if version == 1 else 2]):
        city.field.add(name=name, number=index + 1, type=types[index], label=field.LABEL_OPTIONAL)
    pool = descriptor_pool.DescriptorPool()
    return message_factory.GetMessageClass(pool.AddSerializedFile(file.SerializeToString()).message_types_by_name["City"])


def serialize(kind, version, text, city, context):
    if kind == "PROTOBUF":
        city_class = message_class(version)
        return ProtobufSerializer(city_class, registry)(city_class(**city), context)
    serializer = AvroSerializer(registry, text) if kind == "AVRO" else JSONSerializer(text, registry)
    return serializer(city, context)


def write(request):
    answer = {}
    for kind, versions in request["versions"].items():
        context = SerializationContext(request["topics"][kind], "value")
        records = [serialize(kind, at, versions[at], city, context) for at, city in enumerate(request["cities"])]
        answer[kind] = {"records": [base64.b64encode(it).decode() for it in records], "refusal": ""}
        try:
            serialize(kind, 2, versions[2], {"name": "Lima", "people": "many"}, context)
        except sr.SchemaRegistryError as refusal:
            answer[kind]["refusal"] = str(refusal)
    return answer


def deserialize(kind, record, context):
    if kind == "PROTOBUF":
        return json_format.MessageToDict(ProtobufDeserializer(message_class(1), None, registry)(record, context))
    deserializer = AvroDeserializer(registry) if kind == "AVRO" else JSONDeserializer(None, None, registry)
    return deserializer(record, context)


def read(request):
    def cities(one):
        context = SerializationContext(one["topic"], "value")
        return [deserialize(one["format"], base64.b64decode(it), context) for it in one["records"]]

    return {"cities": [cities(one) for one in request["written"]]}


def more(request):
    """References, GUIDs in headers, metadata and associations, and a producer that the broker refuses."""
    place = {"type": "record", "name": "Place", "namespace": "geo", "fields": [{"name": "city", "type": "string"}]}
    registry.register_schema("geo/place", sr.Schema(json.dumps(place), "AVRO"))
    trip = {"type": "record", "name": "Trip", "fields": [{"name": "to", "type": ["null", "geo.Place"]}]}
    metadata = sr.Metadata(None, sr.MetadataProperties({"owner": "travel"}), None)
    schema = sr.Schema(json.dumps(trip), "AVRO", [sr.SchemaReference("geo.Place", "geo/place", 1)], metadata)
    first = registry.register_schema_full_response("journeys", schema)
    assert registry.get_latest_with_metadata("journeys", {"owner": "travel"}).guid == first.guid
    assert registry.lookup_schema("journeys", schema).version == 1
    part = sr.AssociationCreateOrUpdateInfo(subject="journeys", association_type="value", lifecycle="WEAK")
    registry.create_association(sr.AssociationCreateOrUpdateRequest("trips", "cluster", "id-1", "topic", [part]))

    config = {"bootstrap.servers": request["bootstrap"]}
    admin = AdminClient(config)
    admin.create_topics([NewTopic("trips", 1, config={"confluent.value.schema.validation": "true"})])["trips"].result()
    settings = {"auto.register.schemas": False, "use.latest.version": True}
    serializer = AvroSerializer(registry, conf={**settings, "schema.id.serializer": sr.header_schema_id_serializer})
    context, value = SerializationContext("trips", "value", []), {"to": {"city": "Lima"}}
    record = serializer(value, context)
    assert AvroDeserializer(sr.SchemaRegistryClient({"url": sys.argv[2]}))(record, context) == value
    producer, errors = Producer({**config, "compression.type": "lz4"}), []
    for sent, headers in [(record, context.headers), (record[:-1], context.headers), (b"Lima", None), (None, None)]:
        producer.produce("trips", sent, headers=headers, on_delivery=lambda error, _: errors.append(error and error.code()))
        producer.flush()
    assert errors == [None, KafkaError.INVALID_RECORD, KafkaError.INVALID_RECORD, None], errors

    registry.delete_associations("id-1")
    assert registry.delete_subject("journeys") == [1] and "journeys" not in registry.get_subjects()
    return {}


print(json.dumps({"write": write, "read": read, "more": more}[sys.argv[1]](json.load(sys.stdin))))
