// Finds variables of shells, Docker Compose, Flux, Helm and Caddy in credentials. The gateway replaces none of them, so the
// name of the variable, which anyone can guess, would be the credential. Messages never quote the text, which may be a
// real password.

import type { FieldMeta } from '#proxy/common/primitives/schema/shape.ts';

const braced = String.raw`\$\{[a-zA-Z_][\w.]*(?::?[-=?][^}\n]{0,256})?\}|\{\{-? ?[.\w][^}\n]{0,256}\}\}|\{(?:\$|env\.)\w+\}`;
const placeholder = new RegExp(String.raw`${braced}|(?:^|[:\s])\$[A-Z][A-Z\d_]{2,}\s?$`, 'm');
/** Without braces, a text such as `$ECR3T` may be a real password. */
const onlyPlaceholder = new RegExp(
  String.raw`^(?:(?:Bearer|Basic|Token) )?(?:${braced}|\$\([A-Z_]\w*\)|<path:[^>\n]+>|\$(?:[A-Z]{3,}|[A-Z][A-Z\d]*_[A-Z\d_]+))$`,
);

const remedy = 'fill it in before the gateway reads it, or take the real value from a Secret or file with `valueFrom`';

export interface PlaceholderFinding {
  readonly code: 'PlaceholderCredential' | 'SuspiciousValue';
  /** Follows the name of the field or Secret. */
  readonly message: string;
}

/** It is an error if a credential that admits clients is nothing but a placeholder. */
export function placeholderFinding(text: string, admits?: FieldMeta['admits']): PlaceholderFinding | null {
  if (!/[${<]/.test(text)) return null;
  if (admits?.(text).some(isPlaceholder) === true) {
    const message = `has a credential that is only a placeholder such as \`\${NAME}\`, which would admit anyone who knows that text; ${remedy}, or remove the check to leave the route open`;
    return { code: 'PlaceholderCredential', message };
  }
  if (!placeholder.test(text)) return null;
  const message = `has a placeholder such as \`\${NAME}\`, which is not replaced, so that text itself is the credential; ${remedy}`;
  return { code: 'SuspiciousValue', message };
}

export function isPlaceholder(credential: string): boolean {
  return onlyPlaceholder.test(credential.trim());
}
