/**
 * Returns the media type in lower case and without parameters: `application/json` for
 * `Application/JSON; charset=utf-8`.
 */
export function mediaTypeOf(contentType: string): string {
  const end = contentType.indexOf(';');
  return (end === -1 ? contentType : contentType.slice(0, end)).trim().toLowerCase();
}
