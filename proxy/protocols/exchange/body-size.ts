export function requestOver(limit: number): string {
  return `body with more than ${limit} bytes; raise \`clientMaxBodySize\` of the HTTPServer or the path to allow more`;
}

export function answerOver(limit: number): string {
  return `body with more than ${limit} bytes; raise \`serverMaxBodySize\` of the pool or its filter to allow more`;
}
