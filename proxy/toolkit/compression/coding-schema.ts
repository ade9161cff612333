import { z } from 'zod';

const gzip = (description: string) => z.enum(['', 'gzip']).meta({ description }).optional();

export const codingFields = {
  compress: gzip('Compresses the body unless it is already compressed.'),
  decompress: gzip('Decompresses the body if it has this `Content-Encoding`.'),
};

interface CodingSpec {
  readonly compress?: string | undefined;
  readonly decompress?: string | undefined;
  readonly body?: string | undefined;
}

export function checkCoding({ compress = '', decompress = '', body = '' }: CodingSpec): [string, string][] {
  if (decompress === '') return [];
  if (compress !== '') return [['decompress', '`compress` and `decompress` exclude each other; remove one of them']];
  if (body !== '')
    return [['decompress', '`body` replaces the body, so there is nothing to decompress; remove `decompress`']];
  return [];
}
