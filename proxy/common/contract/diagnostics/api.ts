// Findings about consumers, plans and OpenAPI documents.

export const apiDiagnostics = {
  ConsumerKeyShared: {
    severity: 'warning',
    title: 'Two consumers have the same key',
    cause: 'Requests with that key count for the oldest Consumer, or for the first that a controller lists.',
    remedy: 'Give each consumer a key of its own.',
  },
  ModelNotPriced: {
    severity: 'warning',
    title: 'A target has no price',
    cause: 'Consumers with a budget in dollars skip the target. They get 403 if no other target has a price.',
    remedy: 'Set `price` on the target, with zeros if calls are free.',
  },
  NoConsumers: {
    severity: 'warning',
    title: 'No Consumer in the namespace',
    cause: 'A filter admits Consumers, but its namespace has none.',
    remedy: 'Create one. In a cluster, also set `consumers.enabled` in the chart.',
  },
  OpenAPIUnchecked: {
    severity: 'warning',
    title: 'A rule of the OpenAPI document is not checked',
    cause:
      'The document has a keyword, a format or a type of content that OpenAPIValidator cannot apply. All else is checked.',
    remedy: 'Correct the document, or make sure that the server checks this rule.',
  },
  PlanNotFound: {
    severity: 'error',
    isTransient: true,
    title: 'Plan not found',
    cause: 'The Plan of a Consumer is missing or has errors. Its requests get 403.',
    remedy: 'Create or correct the Plan, in the namespace of the Consumer.',
  },
  TooManyConsumers: {
    severity: 'error',
    isTransient: false,
    title: 'Too many Consumers',
    cause: 'The namespace has more Consumers than the limit. The keys of the newest get 401.',
    remedy: 'Delete those that are no longer used.',
  },
} as const;
