// Reads the messages that another replica sends on a stream that this one has opened.

import type { Readable } from 'node:stream';
import type { z } from 'zod';
import { FramingError, MessageDecoder } from '#proxy/common/contract/framing.ts';

/** `invalid` is called with the reason if the bytes are not valid messages. The caller then ends the stream. */
export function readMessages<T>(
  stream: Readable,
  schema: z.ZodType<T>,
  { take, invalid }: { readonly take: (message: T) => void; readonly invalid: (reason: string) => void },
): void {
  const decoder = new MessageDecoder(schema);
  stream.on('data', (chunk: Buffer) => {
    try {
      for (const message of decoder.push(chunk)) take(message);
    } catch (error) {
      if (!(error instanceof FramingError)) throw error;
      invalid(error.message);
    }
  });
}
