// The part of the catalogue (diagnostics.ts) about the service mesh.

export const meshDiagnostics = {
  MeshNameTaken: {
    severity: 'error',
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
} as const;
