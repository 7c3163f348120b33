/** A quote inside a JSON string follows a backslash, so this matches only members of objects. */
const LONG_INTEGER = /[{,]"(offset|timestamp)":(-?\d{16,})(?=[,}])/g;

/**
 * Parses a response. Offsets and timestamps have 64 bits, and some producers write nanoseconds, but a JavaScript number
 * is exact only up to 2^53. The digits of longer ones are kept beside the number, where `digits` finds them.
 */
export function parseResponse(text: string): unknown {
  return JSON.parse(text.replace(LONG_INTEGER, '$&,"$1Digits":"$2"'));
}

/** An offset or timestamp exactly as the broker sent it. */
export function digits<Name extends 'offset' | 'timestamp'>(of: Record<Name, number>, name: Name): string {
  return String((of as Record<string, unknown>)[`${name}Digits`] ?? of[name]);
}
