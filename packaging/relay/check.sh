#!/bin/sh
cat "$DATA_DIR/problems" && test ! -s "$DATA_DIR/problems"
