import type { Detail } from './error.ts';

export function requestOver(limit: number): Detail {
  const text = 'raise `clientMaxBodySize` of the HTTPServer or the path to allow more';
  return { problem: `body with more than ${limit} bytes`, remedy: { field: 'clientMaxBodySize', text } };
}

export function answerOver(limit: number): Detail {
  const text = 'raise `serverMaxBodySize` of the pool or its filter to allow more';
  return { problem: `body with more than ${limit} bytes`, remedy: { field: 'serverMaxBodySize', text } };
}
