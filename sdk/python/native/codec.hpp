// The Python module _p2p_codec: JSON for plain data, several times faster than Python's own. It uses only the stable ABI.
//
// Each function returns None for whatever is unusual or wrong, and raises nothing. service_framework/codec.py then does the
// work in Python, so conversions and error messages exist only there.
// Threads: the caller holds the GIL.
#pragma once

#include <Python.h>

namespace p2p::codec {

/// encode(value, levels) -> bytes: for str, int, float, bool, None, list, tuple and dict with str keys, but no subclasses.
PyObject* encode(PyObject* module, PyObject* arguments);

/// decode(text: bytes) -> dict or list
PyObject* decode(PyObject* module, PyObject* text);

/// The result for input that is left to Python.
inline PyObject* declined() {
  PyErr_Clear();
  Py_RETURN_NONE;
}

}  // namespace p2p::codec
