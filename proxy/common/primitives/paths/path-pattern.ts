// Guesses which segments of a path are IDs, so that reports can group the requests of one kind.

/** Names such as `v1`, `v2beta1`, `oauth2` or `s3` contain digits, but are not IDs. */
const nameWithDigits = /^(?:v\d{1,2}(?:\.\d+)?(?:(?:alpha|beta)\d*)?|[a-z]+\d|[a-z]\d\d[a-z]|2fa|base64)$/;
const id = /[\d@ ]|^[a-f]{8,}$|^[A-Z]{8,}$|[a-z][A-Z]{2,}[a-z]+[A-Z]/;
/**
 * By the convention of REST, the segment after a plural such as `users` is an ID, unless that segment names an action.
 */
const plural = /^[a-z][a-z_-]+[^siu]s$/;
const action =
  /^(?:add|admin|all|batch|bulk|create|delete|edit|export|import|list|login|logout|me|new|preview|save|search|update|upload)$/;
const maxLength = 120;

/**
 * A pattern that matches the decoded `path`, and is safe to print and to paste. `{id}` stands for one segment, `?` for an
 * unusual character, and `*` for the rest of a long path.
 */
export function pathPattern(path: string): string {
  let pattern = '';
  let previous = '';
  for (const segment of path.replace(/^\//, '').split('/')) {
    // A name that begins with a dot or has a backslash could lead out of its folder, so it is never taken for an ID.
    const isId = /^[^.;\\][^\\]*$/.test(segment) && looksLikeId(segment, previous);
    previous = isId ? '{id}' : segment.replaceAll(/[^\w.:@[\]~+-]/gu, '?');
    if (pattern.length + previous.length > maxLength) return `${pattern}/*`;
    pattern += `/${previous}`;
  }
  return pattern;
}

function looksLikeId(segment: string, previous: string): boolean {
  if (segment.length > 40) return true;
  if (plural.test(previous)) return !action.test(segment) && !/^v\d$/.test(segment);
  return id.test(segment) && !nameWithDigits.test(segment);
}
