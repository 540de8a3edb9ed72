// Builds the same objects as json.loads() from what simdjson has parsed.
#include <array>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <utility>

#include <simdjson.h>

#include "codec.hpp"

namespace p2p::codec {
namespace {

constexpr std::size_t max_text_bytes = 16'000'000;  // simdjson counts at most 2^24 - 1 items of an array
constexpr std::size_t max_bytes_of_kept_parser = 65'536;
constexpr std::size_t max_levels = 128;
constexpr std::size_t cached_keys = 512, max_cached_key_bytes = 64;

struct Release {
  void operator()(PyObject* object) const { Py_DECREF(object); }
};
using Object = std::unique_ptr<PyObject, Release>;  // null after a failure

Object shared(PyObject* object) {
  Py_INCREF(object);
  return Object(object);
}

Object string_of(std::string_view text) {
  return Object(PyUnicode_DecodeUTF8(text.data(), static_cast<Py_ssize_t>(text.size()), nullptr));
}

/// The rows of a document repeat their keys. A string that is used again needs no allocation and knows its hash.
Object key_of(std::string_view text) {
  struct Entry {
    std::string text;
    PyObject* string = nullptr;  // not released at exit, when the interpreter has already ended
  };
  static std::array<Entry, cached_keys> cache;
  if (text.size() > max_cached_key_bytes) return string_of(text);
  std::size_t hash = text.size();
  for (const char c : text) hash = (hash * 33) + static_cast<unsigned char>(c);
  Entry& entry = cache[hash % cached_keys];
  if (entry.string == nullptr || entry.text != text) {
    Object string = string_of(text);
    if (!string) return nullptr;
    entry.text = text;
    Py_DecRef(std::exchange(entry.string, string.release()));
  }
  return shared(entry.string);
}

Object object_of(simdjson::dom::element element);

Object dict_of(simdjson::dom::object members) {
  Object dict(PyDict_New());
  if (!dict) return nullptr;
  for (const auto [name, element] : members) {
    const Object key = key_of(name), value = key ? object_of(element) : nullptr;
    if (!value || PyDict_SetItem(dict.get(), key.get(), value.get()) != 0) return nullptr;
  }
  return dict;
}

Object list_of(simdjson::dom::array items) {
  Object list(PyList_New(static_cast<Py_ssize_t>(items.size())));
  if (!list) return nullptr;
  Py_ssize_t at = 0;
  for (const simdjson::dom::element element : items) {
    Object item = object_of(element);
    if (!item || PyList_SetItem(list.get(), at++, item.release()) != 0) return nullptr;
  }
  return list;
}

Object object_of(simdjson::dom::element element) {
  using Type = simdjson::dom::element_type;
  switch (element.type()) {
    case Type::OBJECT: return dict_of(element.get_object().value_unsafe());
    case Type::ARRAY: return list_of(element.get_array().value_unsafe());
    case Type::STRING: return string_of(element.get_string().value_unsafe());
    case Type::INT64: return Object(PyLong_FromLongLong(element.get_int64().value_unsafe()));
    case Type::UINT64: return Object(PyLong_FromUnsignedLongLong(element.get_uint64().value_unsafe()));
    case Type::DOUBLE: return Object(PyFloat_FromDouble(element.get_double().value_unsafe()));
    case Type::BOOL: return shared(element.get_bool().value_unsafe() ? Py_True : Py_False);
    case Type::NULL_VALUE: return shared(Py_None);
    default: return nullptr;
  }
}

Object parsed(simdjson::dom::parser& parser, std::string_view text) {
  if (parser.capacity() < text.size() && parser.allocate(text.size(), max_levels) != simdjson::SUCCESS)
    return nullptr;
  simdjson::dom::element root;
  if (parser.parse(text.data(), text.size()).get(root) != simdjson::SUCCESS) return nullptr;
  return object_of(root);
}

Object parsed(std::string_view text) {
  // An allocation may start the garbage collector, and so Python code that calls this function again.
  static std::unique_ptr<simdjson::dom::parser> idle;
  const bool is_small = text.size() <= max_bytes_of_kept_parser;
  auto parser = is_small && idle ? std::move(idle) : std::make_unique<simdjson::dom::parser>();
  Object value = parsed(*parser, text);
  if (is_small && value) idle = std::move(parser);
  return value;
}

}  // namespace

PyObject* decode(PyObject* /*module*/, PyObject* text) {
  char* bytes = nullptr;
  Py_ssize_t size = 0;
  if (PyBytes_AsStringAndSize(text, &bytes, &size) != 0 || static_cast<std::size_t>(size) > max_text_bytes)
    return declined();
  // Newer versions of simdjson would skip a byte order mark, which Python refuses.
  if (bytes[0] != '{' && bytes[0] != '[') return declined();
  try {
    Object value = parsed({bytes, static_cast<std::size_t>(size)});
    return value ? value.release() : declined();
  } catch (const std::bad_alloc&) {
    return declined();
  }
}

}  // namespace p2p::codec
