#include "cli/output/errors.hpp"

#include <unistd.h>

#include "base/log/journal.hpp"
#include "base/log/log.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/terminal.hpp"
#include "model/error_table.hpp"

namespace p2p {
namespace {

/// Text from a service or node with control characters escaped and further lines indented.
std::string indented_text(std::string_view text, std::string_view indent) {
  std::string lines;
  for (const std::string_view line : split_text(text, '\n'))
    lines += (lines.empty() ? "" : std::string(indent)) + escape_control(line) + '\n';
  return lines.empty() ? "\n" : lines;
}

/// "limit: must be >= 1, got 0"
std::string wrong_parameter_text(const Value& error) {
  std::string place = string_or_empty(error["pointer"]);
  if (place.starts_with("#/")) place.erase(0, 2);
  return place + ": " + string_or_empty(error["detail"]);
}

}  // namespace

int exit_code_of(const Error& error) {
  if (error.code() == Errc::cancelled && !error.detail()["interrupted"].is_null()) return exit_interrupted;
  return error_entry(error.code()).exit_code;
}

Value error_document(const Error& error) {
  const ErrorEntry& entry = error_entry(error.code());
  Value body{{"type", "/errors/" + std::string(entry.name)},
             {"title", entry.title},
             {"status", entry.http_status},
             {"detail", error.message()},
             {"code", entry.name}};
  if (entry.rpc_code != 0) body.set("rpc_code", entry.rpc_code);
  if (error.detail().is_object())
    for (const Member& member : error.detail().as_object())
      if (body.find(member.first) == nullptr) body.set(member.first, member.second);
  return Value{{"error", std::move(body)}};
}

int print_error(Terminal& terminal, OutputFormat output, const Error& error) {
  if (is_machine_readable(output)) {
    print_document(terminal, output, error_document(error));
    return exit_code_of(error);
  }
  const std::string what =
      error.message().empty() ? std::string(error_entry(error.code()).title) : error.message();
  std::string block = terminal.paint_err(Colour::red, "error:") + ' ' + indented_text(what, "       ");
  const Value& detail = error.detail();
  if (const Value& errors = detail["errors"]; errors.is_array() && errors.size() > 1)
    for (const Value& entry : errors.as_array())
      block += "       " + indented_text(wrong_parameter_text(entry), "         ");
  if (const std::string cause = string_or_empty(detail["cause"]); !cause.empty())
    block += "cause: " + indented_text(cause, "       ");
  if (const std::string hint = string_or_empty(detail["hint"]); !hint.empty())
    block += "hint:  " + indented_text(hint, "       ");
  terminal.err(is_journal(STDERR_FILENO) ? with_journal_prefix(LogLevel::error, block) : block);
  return exit_code_of(error);
}

}  // namespace p2p
