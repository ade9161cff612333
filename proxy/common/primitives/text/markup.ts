/** Escapes a text for the content or an attribute of an element of HTML or XML. */
export function forMarkup(text: string): string {
  return text.replaceAll(/[&<>"']/g, (char) => `&#${char.charCodeAt(0)};`);
}
