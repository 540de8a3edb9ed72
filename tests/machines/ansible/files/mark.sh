#!/bin/sh
hostname >>"$1"
