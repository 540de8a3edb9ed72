#include "model/may_have_run.hpp"

#include <algorithm>

#include "model/error_table.hpp"

namespace p2p {

bool tells_whether_it_ran(Errc code) noexcept {
  const int status = error_entry(code).http_status;
  return status >= 502 && status <= 504;
}

std::optional<bool> may_have_run(const Error& error) {
  const Value& sent = error.detail()["sent"];
  return sent.kind() == Value::Kind::boolean ? std::optional(sent == Value(true)) : std::nullopt;
}

Error with_may_have_run(Error error, bool may_have_run) {
  if (tells_whether_it_ran(error.code())) error.with("sent", may_have_run);
  return error;
}

Error as_error_of_method(Error error) {
  if (!error.detail().is_object() || error.detail().find("sent") == nullptr) return error;
  if (error.code() == Errc::overloaded || error.code() == Errc::draining)
    return with_may_have_run(std::move(error), true);
  Value detail = error.detail();
  std::erase_if(detail.make_object(), [](const Member& member) { return member.first == "sent"; });
  return {error.code(), error.message(), std::move(detail)};
}

}  // namespace p2p
