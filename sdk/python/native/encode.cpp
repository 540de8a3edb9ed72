// Writes the same bytes as json.dumps(value, ensure_ascii=False, separators=(",", ":")). No Python code runs meanwhile, so
// nothing can change a container while it is being read.
#include <algorithm>
#include <cmath>
#include <new>
#include <string_view>

#include <fmt/compile.h>

#include "codec.hpp"

namespace p2p::codec {
namespace {

constexpr std::size_t max_bytes = std::size_t{16} << 20U;  // of a frame; Python reports anything larger
constexpr std::size_t bytes_on_stack = 16'384;

bool needs_escape(char c) { return static_cast<unsigned char>(c) < ' ' || c == '"' || c == '\\'; }

class Encoder {
 public:
  [[nodiscard]] bool write(PyObject* value, int levels) {
    if (out_.size() > max_bytes) return false;
    if (PyUnicode_CheckExact(value)) return write_string(value);
    if (PyLong_CheckExact(value)) return write_integer(value);
    if (PyFloat_CheckExact(value)) return write_float(PyFloat_AsDouble(value));
    if (value == Py_True) return append("true");
    if (value == Py_False) return append("false");
    if (value == Py_None) return append("null");
    if (levels <= 0) return false;
    if (PyDict_CheckExact(value)) return write_members(value, levels - 1);
    if (PyList_CheckExact(value)) return write_items(value, PyList_Size(value), PyList_GetItem, levels - 1);
    if (PyTuple_CheckExact(value))
      return write_items(value, PyTuple_Size(value), PyTuple_GetItem, levels - 1);
    return false;
  }

  [[nodiscard]] PyObject* bytes() const {
    return PyBytes_FromStringAndSize(out_.data(), static_cast<Py_ssize_t>(out_.size()));
  }

 private:
  bool append(std::string_view text) {
    const std::size_t at = out_.size();
    out_.resize(at + text.size());
    text.copy(out_.data() + at, text.size());
    return true;
  }

  void write_escape(char c) {
    constexpr std::string_view characters = "\"\\\n\r\t\b\f", letters = "\"\\nrtbf";
    if (const std::size_t at = characters.find(c); at != std::string_view::npos) {
      out_.push_back('\\');
      out_.push_back(letters[at]);
    } else {
      fmt::format_to(fmt::appender(out_), "\\u{:04x}", static_cast<int>(c));
    }
  }

  bool write_string(PyObject* value) {
    Py_ssize_t size = 0;
    const char* at = PyUnicode_AsUTF8AndSize(value, &size);
    if (at == nullptr || static_cast<std::size_t>(size) > max_bytes) return false;
    out_.push_back('"');
    for (const char* const end = at + size;; ++at) {
      const char* const plain = at;
      at = std::find_if(at, end, [](char c) { return needs_escape(c); });
      append({plain, at});
      if (at == end) break;
      write_escape(*at);
    }
    out_.push_back('"');
    return true;
  }

  bool write_integer(PyObject* value) {
    int overflow = 0;
    const fmt::format_int digits(PyLong_AsLongLongAndOverflow(value, &overflow));
    return overflow == 0 && append({digits.data(), digits.size()});
  }

  /// fmt chooses the digits and the notation as Python does, but writes 1.0 as 1.
  bool write_float(double number) {
    if (!std::isfinite(number)) return false;
    const std::size_t begin = out_.size();
    fmt::format_to(fmt::appender(out_), FMT_COMPILE("{}"), number);
    const bool looks_whole =
        std::none_of(out_.begin() + begin, out_.end(), [](char c) { return c == '.' || c == 'e'; });
    return !looks_whole || append(".0");
  }

  bool write_members(PyObject* dict, int levels) {
    out_.push_back('{');
    Py_ssize_t position = 0;
    PyObject* key = nullptr;
    PyObject* value = nullptr;
    for (bool is_first = true; PyDict_Next(dict, &position, &key, &value) != 0; is_first = false) {
      if (!is_first) out_.push_back(',');
      if (!PyUnicode_CheckExact(key) || !write_string(key)) return false;
      out_.push_back(':');
      if (!write(value, levels)) return false;
    }
    return append("}");
  }

  bool write_items(PyObject* items, Py_ssize_t count, PyObject* (*item_at)(PyObject*, Py_ssize_t),
                   int levels) {
    out_.push_back('[');
    for (Py_ssize_t at = 0; at < count; ++at) {
      if (at > 0) out_.push_back(',');
      if (!write(item_at(items, at), levels)) return false;
    }
    return append("]");
  }

  fmt::basic_memory_buffer<char, bytes_on_stack> out_;
};

}  // namespace

PyObject* encode(PyObject* /*module*/, PyObject* arguments) {
  PyObject* value = nullptr;
  int levels = 0;
  if (PyArg_ParseTuple(arguments, "Oi", &value, &levels) == 0) return declined();
  try {
    Encoder encoder;
    PyObject* const text = encoder.write(value, levels) ? encoder.bytes() : nullptr;
    return text != nullptr ? text : declined();
  } catch (const std::bad_alloc&) {
    return declined();
  }
}

}  // namespace p2p::codec
