// Reads the parts of unvalidated objects that status needs: references in a spec, and a stored status.
