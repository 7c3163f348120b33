/** The topic of the schema registry. Kafka's protocol does not mark it as internal, so the API lists it. */
export const SCHEMAS_TOPIC = '_schemas';
