export const meshDiagnostics = {
  MeshNameTaken: {
    severity: 'error',
    isTransient: false,
    title: 'Service or canary is in two ServiceMeshes',
    cause: 'An older ServiceMesh of the namespace has a service or canary of this name. The rest of this one applies.',
    remedy: 'Keep the entry in only one of the objects.',
  },
  MeshServiceUnknown: {
    severity: 'warning',
    title: 'Mesh service not found',
    cause: 'A ServiceMesh names a service that is not in the mesh, or calls one that does not admit the caller.',
    remedy: 'Correct the name, add the service, or add the caller to `allow` of the called service.',
  },
  MeshBackendNotServed: {
    severity: 'error',
    isTransient: false,
    title: 'Mesh service cannot be called',
    cause: 'A path leads to a service that is not in the mesh of its namespace, or that has errors.',
    remedy: 'Add the service to a ServiceMesh, or correct the name. Until then the path answers 503.',
  },
  MeshBypassed: {
    severity: 'warning',
    title: 'Traffic passes by the mesh',
    cause: 'A sidecar that does not intercept serves one port, and only sees the calls that are sent to it.',
    remedy: 'Follow the message, or give the namespace the label `easegress.megaease.com/mesh: enabled`.',
  },
  SidecarMissing: {
    severity: 'warning',
    title: 'Pod has no sidecar',
    cause: 'A ready Pod of a mesh service has no sidecar of that service, so it gets no calls of the mesh.',
    remedy: 'Label the namespace or the Pod for the mesh, and replace the Pod while an operator is running.',
  },
} as const;
