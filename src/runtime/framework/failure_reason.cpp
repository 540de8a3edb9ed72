#include "framework/failure_reason.hpp"

#include "base/secrets/known_secrets.hpp"

namespace p2p {

std::string FailureReason::text() const {
  const SecretScope secrets(service);
  std::string text = step + ": ";
  if (!file.empty())
    text += file + (line > 0 ? ':' + std::to_string(line) : "") +
            (column > 0 ? ':' + std::to_string(column) : "") + ": ";
  text += masked_text(message);
  if (!log.empty()) text += " (log " + log + " in the state directory)";
  return text;
}

Value FailureReason::to_value() const {
  const SecretScope secrets(service);
  Value reason{{"step", step}};
  if (!file.empty()) reason.set("file", file);
  if (line > 0) reason.set("line", line);
  if (column > 0) reason.set("column", column);
  if (!log.empty()) reason.set("log", log);
  reason.set("message", masked_text(message));
  return reason;
}

void FailureReason::set_location(const Value& detail) {
  if (detail["file"].is_string()) file = detail["file"].as_string();
  if (const Value& at = detail["line"]; at.kind() == Value::Kind::integer)
    line = static_cast<int>(at.as_int());
}

}  // namespace p2p
