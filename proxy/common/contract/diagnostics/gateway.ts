// The part of the catalogue (diagnostics.ts) about GatewayClasses, Gateways and the parents of routes.

export const gatewayDiagnostics = {
  GatewayClassNotFound: {
    severity: 'warning',
    title: 'GatewayClass does not exist',
    cause: '`gatewayClassName` names a class that does not exist, so no controller serves the Gateway.',
    remedy: 'Name a class of this gateway, or create the class.',
  },
  GatewayNotAccepted: {
    severity: 'error',
    isTransient: false,
    title: 'Gateway cannot be served',
    cause: 'The Gateway or its class has parameters, an address or a placement that cannot be provided.',
    remedy: 'Correct the field that the message names. Until then none of its listeners is served.',
  },
  InfrastructureIgnored: {
    severity: 'warning',
    title: 'Labels and annotations of a Gateway have no effect',
    cause: '`spec.infrastructure` applies to the Service of a Gateway, and a shared Gateway has none.',
    remedy: 'Use a GatewayClass with the placement `separate`, or remove the field.',
  },
  ListenerNotAccepted: {
    severity: 'error',
    isTransient: false,
    title: 'Listener cannot be served',
    cause: 'Its protocol or a setting is not supported, its port is unavailable, or it has no usable CA for clients.',
    remedy: 'Correct the field that the message names. The other listeners are served.',
  },
  ListenerConflict: {
    severity: 'error',
    isTransient: false,
    title: 'Listeners conflict',
    cause: 'Listeners of one Gateway have the same port, and either the same hostname or different protocols.',
    remedy: 'Change the port or hostname of one of them. Until then none of them is served.',
  },
  ListenerReferenceInvalid: {
    severity: 'error',
    isTransient: true,
    title: 'Reference of a listener cannot be used',
    cause: 'A certificate, a CA for clients or a kind of route is missing, invalid or not supported.',
    remedy: 'Correct the reference, or the object that it names.',
  },
  ListenerSetNotAttached: {
    severity: 'error',
    isTransient: false,
    title: 'Gateway does not accept the ListenerSet',
    cause: "The Gateway is invalid, or its `allowedListeners` does not include the ListenerSet's namespace.",
    remedy: 'Correct the Gateway, or name another one in `parentRef`.',
  },
  RouteNotAttached: {
    severity: 'error',
    isTransient: false,
    title: 'Gateway does not accept the route',
    cause: 'No listener has the name and port in the reference, allows the route, and shares a hostname with it.',
    remedy: "Correct the route's `parentRefs` or `hostnames`, or the listener's `allowedRoutes`.",
  },
  ParentNotServed: {
    severity: 'warning',
    title: 'Parent of a route or ListenerSet is not served',
    cause: 'The route has no parent, its Gateway does not exist, or the listeners that accept it have errors.',
    remedy: 'Create or correct the Gateway, or name another one in `parentRefs`.',
  },
  ProtectionBypassed: {
    severity: 'warning',
    title: 'Route takes requests from a protected Ingress',
    cause:
      'A route wins a path that an Ingress would check with a login, an address list or a limit. Annotations do not apply to routes.',
    remedy: 'Unless the path is public, give the rule an `ExtensionRef` to a Pipeline with the same checks.',
  },
} as const;
