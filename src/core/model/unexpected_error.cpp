#include "model/unexpected_error.hpp"

#include <algorithm>
#include <utility>

namespace p2p {
namespace {

bool has_unexpected_mark(const Value& detail) { return detail["unexpected"] == Value(true); }

void cut_exceptions(Value& value) {
  if (value.is_array())
    for (Value& item : value.make_array()) cut_exceptions(item);
  else if (value.is_object())
    for (Member& member : value.make_object()) cut_exceptions(member.second);
  else if (value.is_string() && value.as_string().contains(exception_heading))
    value = without_exception(value.as_string());
}

}  // namespace

std::string without_exception(std::string text) {
  const std::size_t start = text.find(exception_heading);
  if (start == std::string::npos) return text;
  text.resize(start);
  return text + "unexpected exception, which is in the service's log";
}

Value without_exceptions(Value document, Role reader) {
  if (reader < Role::operator_) cut_exceptions(document);
  return document;
}

bool is_unexpected(const Error& error) {
  if (error.code() == Errc::method_failed && has_unexpected_mark(error.detail())) return true;
  const Value& deliveries = error.detail()["deliveries"];
  return deliveries.is_array() && std::ranges::any_of(deliveries.as_array(), [](const Value& row) {
           return has_unexpected_mark(row["error"]["data"]);
         });
}

Error as_unexpected(Error error) {
  if (error.code() == Errc::method_failed) error.with("unexpected", true);
  return error;
}

Error with_inferred_mark(Error error) {
  const Value& detail = error.detail();
  const bool is_bare = detail.size() == 0 || (detail.size() == 1 && detail.find("node_id") != nullptr);
  if (is_bare || detail["type"].is_string()) return as_unexpected(std::move(error));
  return error;
}

}  // namespace p2p
