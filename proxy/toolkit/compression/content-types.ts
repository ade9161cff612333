import { mediaTypeOf } from '#proxy/common/primitives/media-type.ts';

/** Text and uncompressed binary formats. Most images, videos, web fonts and archives are compressed already. */
export const compressibleTypes: readonly string[] = [
  'text/*',
  '*+json',
  '*+xml',
  '*+yaml',
  'application/json',
  'application/jsonl',
  'application/x-ndjson',
  'application/javascript',
  'application/x-javascript',
  'application/xml',
  'application/yaml',
  'application/x-yaml',
  'application/openmetrics-text',
  'application/wasm',
  'application/vnd.ms-fontobject',
  'font/otf',
  'font/ttf',
  'image/bmp',
  'image/x-icon',
  'image/vnd.microsoft.icon',
];

/** Patterns are media types, `type/*`, `*+suffix`, or `*` for all. Case and parameters are ignored on both sides. */
export function matchContentTypes(patterns: readonly string[]): (contentType: string) => boolean {
  const listed = new Set(patterns.map(mediaTypeOf));
  if (listed.has('*') || listed.has('*/*')) return () => true;
  return (contentType) => {
    const type = mediaTypeOf(contentType);
    if (listed.has(type) || listed.has(`${type.slice(0, type.indexOf('/') + 1)}*`)) return true;
    return type.includes('+') && listed.has(`*${type.slice(type.lastIndexOf('+'))}`);
  };
}
