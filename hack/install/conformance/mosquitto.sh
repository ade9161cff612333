#!/usr/bin/env bash
# Installs mosquitto and its clients; prints the folder that has them. Safe to run again.
exec bash "$(dirname "$0")/../test-servers/mosquitto.sh"
