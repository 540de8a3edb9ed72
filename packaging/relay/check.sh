#!/bin/sh
cat .cache/problems && test ! -s .cache/problems
