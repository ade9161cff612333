// What the projects of `easegress new` have in common. In all texts, `NAME` stands for the name of the project.

/** `fields` are the filter's lines in the manifest, after its name. */
export function filterManifest(name: string, fields: string): string {
  return (manifestText + fields).replaceAll('NAME', name);
}

export function jsonText(value: object): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

const manifestText = `apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: NAME
spec:
  port: 8080
  rules:
    - paths:
        - pathPrefix: /
          backend: NAME
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: NAME
spec:
  filters:
    - name: NAME
`;
