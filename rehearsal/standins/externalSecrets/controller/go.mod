module rehearsal.local/external-secrets

go 1.27.0
