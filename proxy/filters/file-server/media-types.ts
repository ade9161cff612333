// Media types by file extension (IANA's registry). Text is UTF-8.

const byType: Readonly<Record<string, string>> = {
  'text/html': 'html htm',
  'text/css': 'css',
  'text/javascript': 'js mjs cjs',
  'text/plain': 'txt text log conf ini',
  'text/markdown': 'md markdown',
  'text/csv': 'csv',
  'text/xml': 'xml xsl',
  'text/calendar': 'ics',
  'text/vtt': 'vtt',
  'text/yaml': 'yaml yml',
  'application/json': 'json map',
  'application/ld+json': 'jsonld',
  'application/manifest+json': 'webmanifest',
  'application/geo+json': 'geojson',
  'application/atom+xml': 'atom',
  'application/rss+xml': 'rss',
  'application/xhtml+xml': 'xhtml',
  'application/wasm': 'wasm',
  'application/pdf': 'pdf',
  'application/rtf': 'rtf',
  'application/zip': 'zip',
  'application/gzip': 'gz tgz',
  'application/zstd': 'zst',
  'application/x-tar': 'tar',
  'application/x-bzip2': 'bz2',
  'application/x-xz': 'xz',
  'application/x-7z-compressed': '7z',
  'application/java-archive': 'jar',
  'application/epub+zip': 'epub',
  'application/msword': 'doc',
  'application/vnd.openxmlformats-officedocument.wordprocessingml.document': 'docx',
  'application/vnd.ms-excel': 'xls',
  'application/vnd.openxmlformats-officedocument.spreadsheetml.sheet': 'xlsx',
  'application/vnd.ms-powerpoint': 'ppt',
  'application/vnd.openxmlformats-officedocument.presentationml.presentation': 'pptx',
  'application/vnd.oasis.opendocument.text': 'odt',
  'application/vnd.apple.mpegurl': 'm3u8',
  'image/svg+xml': 'svg',
  'image/png': 'png',
  'image/jpeg': 'jpg jpeg',
  'image/gif': 'gif',
  'image/webp': 'webp',
  'image/avif': 'avif',
  'image/bmp': 'bmp',
  'image/tiff': 'tif tiff',
  'image/x-icon': 'ico',
  'font/woff': 'woff',
  'font/woff2': 'woff2',
  'font/ttf': 'ttf',
  'font/otf': 'otf',
  'audio/mpeg': 'mp3',
  'audio/mp4': 'm4a',
  'audio/ogg': 'ogg oga opus',
  'audio/wav': 'wav',
  'audio/flac': 'flac',
  'audio/aac': 'aac',
  'video/mp4': 'mp4 m4v',
  'video/webm': 'webm',
  'video/ogg': 'ogv',
  'video/quicktime': 'mov',
  'video/mp2t': 'ts',
};

const byExtension: ReadonlyMap<string, string> = new Map(
  Object.entries(byType).flatMap(([type, extensions]) =>
    extensions
      .split(' ')
      .map((extension): [string, string] => [extension, type.startsWith('text/') ? `${type}; charset=utf-8` : type]),
  ),
);

/** `name` may be a whole path. */
export function mediaTypeOf(name: string): string {
  const dot = name.lastIndexOf('.');
  const type = dot === -1 ? undefined : byExtension.get(name.slice(dot + 1).toLowerCase());
  return type ?? 'application/octet-stream';
}

/** Whether the path names a file that pages load: a script, style sheet, source map, font or image. */
export function isAsset(path: string): boolean {
  return /\.(?:[cm]?js|css|map|wasm|woff2?|[ot]tf|svg|png|jpe?g|gif|webp|avif|ico)$/i.test(path);
}

/** Images, videos and archives are compressed already. */
export function isCompressible(type: string): boolean {
  return /^text\/|[+/](?:json|xml|wasm)\b|^font\/[ot]tf|^image\/(?:bmp|x-icon)/.test(type);
}
