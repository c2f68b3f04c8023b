apiVersion: v2
name: openbao
# The version of the official chart whose rendered objects this fixture follows.
version: 0.30.9
appVersion: v2.7.4
kubeVersion: ">= 1.30.0-0"
type: application
description: Rehearsal fixture that renders the server objects of the official OpenBao chart from the same value keys
