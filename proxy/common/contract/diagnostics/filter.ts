export const filterDiagnostics = {
  RequiredFilterMissing: {
    severity: 'error',
    isTransient: true,
    title: 'Required GlobalFilter is missing',
    cause:
      "The route's class or Gateway requires a GlobalFilter that does not exist, that the operator may not read, or that has other targets.",
    remedy:
      "Restore the GlobalFilter: for a class in the operator's namespace, and for a Gateway in the Gateway's. Until then the route answers 503.",
  },
  RequirementMisplaced: {
    severity: 'warning',
    title: 'Requirement of a GlobalFilter is misplaced',
    cause: 'A requirement names the wrong class or listener.',
    remedy: 'Correct it as the message says.',
  },
  AttachedFilterNotFound: {
    severity: 'error',
    isTransient: true,
    title: 'Attached filter not found',
    cause: 'The annotation `filters` names a Pipeline or Filter that does not exist in the namespace, or has errors.',
    remedy: 'Create or correct that object. Until then the paths of the Ingress answer 503.',
  },
  TargetNotFound: {
    severity: 'error',
    isTransient: true,
    title: 'Target not found',
    cause:
      '`targetRefs` of a GlobalFilter or BackendPolicy names an object, listener, port or rule that does not exist.',
    remedy: 'Correct the name. Until then this entry covers no route.',
  },
  TargetNotAllowed: {
    severity: 'error',
    isTransient: false,
    title: 'Target is not allowed',
    cause: "A GlobalFilter or BackendPolicy outside the operator's namespace targets an IngressClass.",
    remedy:
      'Move it there, or attach a Pipeline or BackendPolicy to your own Ingresses. Until then this entry covers no route.',
  },
  FilterMisplaced: {
    severity: 'warning',
    title: 'Filter cannot work in this place',
    cause: 'The filter runs too early or too late in its flow or route.',
    remedy: "Move it as the message says. To replace good responses on purpose, give the call `jumpIf: { '': NODE }`.",
  },
  FolderNotFound: {
    severity: 'warning',
    title: 'Folder to serve not found',
    cause: 'The `root` of a FileServer is neither in the working directory nor beside its manifest.',
    remedy: 'Build the site, or correct the path. No action is needed if the folder exists where the proxies run.',
  },
  ValueNotFound: {
    severity: 'error',
    isTransient: true,
    title: 'Value of a filter not found',
    cause:
      'A filter refers to a Secret, a ConfigMap or a file that does not exist, cannot be read, or does not have the key.',
    remedy: 'Create the missing object, file or key, or correct the name. Until then the pipeline answers 503.',
  },
  ValueOmitted: {
    severity: 'warning',
    title: 'Optional value of a filter not found',
    cause:
      'An error page, a fallback response, a mirror or a health check refers to a Secret, a ConfigMap or a file that is missing. Requests are served without that part.',
    remedy: 'Create the missing object, file or key, or correct the name.',
  },
  ValueInvalid: {
    severity: 'error',
    isTransient: true,
    title: 'Value of a filter is malformed',
    cause: 'A filter cannot read the value or the table in a Secret, a ConfigMap or a file.',
    remedy:
      'Correct the line that the message names. Until then, running proxies keep the previous version of the pipeline, and others answer 503.',
  },
  ModuleNotAllowed: {
    severity: 'error',
    isTransient: false,
    title: 'Module of a filter is not allowed',
    cause:
      "A module runs with all rights of the gateway. In a cluster, custom filters must be enabled, and the module must be in a ConfigMap in the operator's namespace.",
    remedy:
      'Ask the administrator of the gateway to set `customFilters.enabled: true` in the chart and to install the module. Until then the pipeline answers 503.',
  },
  InvalidRule: {
    severity: 'error',
    isTransient: false,
    title: 'Firewall rule cannot run',
    cause: 'A WAF that blocks has an invalid or unsupported rule.',
    remedy: 'Correct the line. Until then, running proxies keep the previous pipeline, and others answer 503.',
  },
  RuleSkipped: {
    severity: 'warning',
    title: 'Firewall rule is skipped',
    cause: 'A WAF that only detects has an invalid or unsupported rule.',
    remedy: 'Correct the line before you block.',
  },
  PolicyNotCompiled: {
    severity: 'error',
    isTransient: false,
    title: 'Rego policy cannot be compiled',
    cause: 'The policy has an error, or the operator cannot run the `opa` program.',
    remedy:
      'Correct the policy, or install `opa`. Until then, running proxies keep the previous version of the pipeline, and others answer 503.',
  },
} as const;
