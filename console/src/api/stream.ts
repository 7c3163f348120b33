import { createParser } from 'eventsource-parser';
import { useEffect, useRef } from 'react';
import { address, request } from './client.ts';
import { parseResponse } from './exact.ts';

export interface Message {
  event: string;
  data: unknown;
}

export interface StreamOptions {
  signal: AbortSignal;
  /** Called for each event, with its data parsed. */
  onMessage: (message: Message) => void;
  /** Called once the broker has begun the stream. */
  onOpen?: () => void;
}

/**
 * Reads a stream of events to its end. Unlike `EventSource` it tells why a broker refused, and never repeats a
 * request by itself.
 */
export async function readStream(path: string, { signal, onMessage, onOpen }: StreamOptions): Promise<void> {
  const response = await request(address(path), { headers: { accept: 'text/event-stream' }, signal });
  onOpen?.();
  const parser = createParser({
    onEvent: ({ event = 'message', data }) => onMessage({ event, data: parseResponse(data) }),
  });
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  while (reader) {
    const { done, value } = await reader.read();
    if (done) return;
    parser.feed(value);
  }
}

const RETRY_MS = 2000;

/**
 * Keeps a stream open as long as the page is seen, and opens it again when it breaks. Hidden tabs let go of it: browsers
 * allow six connections to a server, so that tabs would wait for each other.
 */
export function useLiveStream(path: string, onMessage: () => void, onOpen: () => void): void {
  const handlers = useRef({ onMessage, onOpen });
  handlers.current = { onMessage, onOpen };

  useEffect(() => {
    let open: AbortController | undefined;
    const follow = async () => {
      open?.abort();
      if (document.hidden) return;
      open = new AbortController();
      const { signal } = open;
      while (!signal.aborted) {
        // The pages' own requests tell the user when the broker is gone.
        await readStream(path, { signal, ...handlers.current }).catch(() => {});
        await new Promise(resolve => setTimeout(resolve, RETRY_MS));
      }
    };
    void follow();
    document.addEventListener('visibilitychange', follow);
    return () => {
      document.removeEventListener('visibilitychange', follow);
      open?.abort();
    };
  }, [path]);
}
