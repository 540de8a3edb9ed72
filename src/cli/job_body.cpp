#include "cli/job_body.hpp"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>
#include <p2p/detail/base64.hpp>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json.hpp"
#include "base/log_line.hpp"
#include "base/text_encoding.hpp"
#include "base/utf8.hpp"
#include "cli/broadcast_body.hpp"
#include "cli/secret_file.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_script_bytes = std::size_t{768} << 10;  // a request has at most 1 MiB
constexpr std::size_t max_script_text = 1'040'000;  // as JSON; with more escapes, base64 is shorter

/// The words as one line for the shell: joined as ssh does it, or with --exec quoted so that they stay as they are.
std::string command_line(const std::vector<std::string>& words, bool is_exact) {
  std::string line = is_exact ? "exec" : "";
  for (const std::string& word : words)
    line += (line.empty() ? "" : " ") + (is_exact ? shell_quote(word) : word);
  return line;
}

struct LineEndings {
  std::size_t lf = 0, crlf = 0, cr = 0;
};

LineEndings count_line_endings(std::string_view text) {
  LineEndings counts;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\n') ++(at > 0 && text[at - 1] == '\r' ? counts.crlf : counts.lf);
    if (text[at] == '\r' && text.substr(at, 2) != "\r\n") ++counts.cr;
  }
  return counts;
}

/// A single CR is a line end only in a text that has no others.
std::string with_line_feeds(std::string text) {
  if (!text.contains('\n')) std::ranges::replace(text, '\r', '\n');
  std::string converted;
  for (std::size_t at = 0; at < text.size(); ++at)
    if (text.compare(at, 2, "\r\n") != 0) converted += text[at];
  return converted;
}

Result<void> check_line_endings(const LineEndings& counts) {
  const Value hint{
      {"hint", "add --line-endings lf to convert them, or --line-endings keep to send the exact bytes"}};
  if (counts.lf > 0 && counts.crlf > 0)
    return fail(Errc::invalid_params,
                fmt::format("--script: it has mixed line endings, {} CRLF and {} LF, and the shell takes a "
                            "CR as part of a word",
                            counts.crlf, counts.lf),
                hint);
  if (counts.cr > 0 && counts.lf + counts.crlf == 0)
    return fail(Errc::invalid_params,
                "--script: its line endings are CR, so the shell would read it as one line", hint);
  return {};
}

bool has_misplaced_interpreter(std::string_view script) {
  script = without_byte_order_mark(script);
  const std::size_t first = script.find_first_not_of(" \t\r\n");
  return first != 0 && first != std::string_view::npos && script.substr(first).starts_with("#!");
}

bool has_waiting_input() {
  int waiting = 0;
  return ::ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 && waiting > 0;
}

bool is_input_an_open_pipe() {
  struct stat facts{};
  pollfd input{STDIN_FILENO, POLLIN, 0};
  return ::fstat(STDIN_FILENO, &facts) == 0 && S_ISFIFO(facts.st_mode) && ::poll(&input, 1, 0) == 0;
}

Result<Value> what_runs(const Invocation& args, CliContext& cli) {
  const std::vector<std::string>& words = args.all("COMMAND");
  if (!std::ranges::all_of(words, is_utf8) || !is_utf8(args.text("dir")))
    return fail(Errc::invalid_params,
                "run: the command line is not valid UTF-8, so the nodes would get other bytes",
                Value{{"hint", "put the command into a file and use --script"}});
  if (args.has("script")) {
    Result<std::string> script = read_file_or_stdin(args.text("script"), max_script_bytes);
    if (script && has_misplaced_interpreter(*script))
      cli.terminal.err("warning: the script's #! is not at its very start, so /bin/sh runs it instead\n");
    Result<Value> members =
        script ? script_members(*std::move(script), args.text("line-endings", "auto")) : fail(script.error());
    if (members) members->set("arguments", Value(Array(words.begin(), words.end())));
    return members;
  }
  if (words.empty())
    return fail(Errc::invalid_params, "run: COMMAND is missing", Value{{"hint", "p2p_admin run -- uptime"}});
  const std::string line = command_line(words, args.has("exec"));
  if (const std::string* word = args.has("exec") ? nullptr : word_that_loses_quotes(words))
    cli.terminal.err(
        fmt::format("warning: {} loses its quotes: the shell of each node gets: {}\n"
                    "hint:  add --exec to pass the arguments exactly, or quote the whole command\n",
                    escape_control(shell_quote(*word)), escape_control(line)));
  return Value{{"command", line}};
}

}  // namespace

Result<Value> env_member(const std::vector<std::string>& names) {
  Value env = Value::object();
  for (const std::string& name : names) {
    const std::string shown = escape_control(name.substr(0, name.find('=')));
    if (name.empty() || name.contains('='))
      return fail(Errc::invalid_params, "--env: expected only a name, because others can read a command line",
                  Value{{"hint", "export NAME=VALUE; p2p_admin run --env NAME -- COMMAND"}});
    if (name.find_first_of(", ") != name.npos)
      return fail(Errc::invalid_params, fmt::format("--env {}: expected one name", shown),
                  Value{{"hint", "repeat the option: --env A --env B"}});
    const char* const value = std::getenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): a client sets none
    if (value == nullptr)
      return fail(
          Errc::invalid_params,
          fmt::format("--env {}: the variable is not set in your environment; nothing was started", shown),
          Value{{"hint", fmt::format("export {}=VALUE", shown)}});
    if (!is_utf8(value))
      return fail(Errc::invalid_params, fmt::format("--env {}: its value is not valid UTF-8", shown),
                  Value{{"hint", "encode it with base64, and decode it in the command"}});
    env.set(name, value);
  }
  return env;
}

const std::string* word_that_loses_quotes(const std::vector<std::string>& words) {
  if (words.size() < 2) return nullptr;
  const auto found = std::ranges::find_if(words, [](const std::string& word) {
    if (word.empty() || word.starts_with('#') || word.starts_with('~')) return true;
    return word.find_first_of(" \t\n'\"\\$`*?|&;<>()[") != std::string::npos;
  });
  return found == words.end() ? nullptr : &*found;
}

Result<Value> script_members(std::string script, std::string_view line_endings) {
  if (is_utf16(script)) return fail(Errc::invalid_params, "--script: the file " + encoding_error(script));
  if (script.find('\0') < script.find('\n'))
    return fail(
        Errc::invalid_params,
        "--script: its first line has zero bytes, as in UTF-16 or a compiled program; save it as UTF-8");
  // What follows the text of a self-extracting script is an archive, in which nothing may change.
  const bool is_exact = line_endings == "keep" || (line_endings == "auto" && script.contains('\0'));
  if (!is_exact) {
    script = std::string(without_byte_order_mark(script));
    const LineEndings counts = count_line_endings(script);
    if (auto checked = check_line_endings(counts); !checked && line_endings == "auto")
      return fail(checked.error());
    script = with_line_feeds(std::move(script));
  }
  // Nodes convert `script` from CRLF and drop its byte order mark; earlier releases know no other member.
  const bool stays_as_text = is_utf8(script) && !script.contains('\0') && !script.contains("\r\n") &&
                             without_byte_order_mark(script).size() == script.size() &&
                             json::dump(script).size() < max_script_text;
  if (stays_as_text) return Value{{"script", std::move(script)}};
  return Value{{"script_base64", detail::to_base64(script)}};
}

bool warn_of_ignored_input(const Invocation& args, CliContext& cli, bool counts_open_pipe) {
  const std::string script = args.text("script");
  if (cli.terminal.info().in_is_terminal || script == "-" || script == "/dev/stdin") return false;
  if (!has_waiting_input() && !(counts_open_pipe && is_input_an_open_pipe())) return false;
  cli.terminal.err("warning: standard input is ignored: the command reads an empty input on every node\n");
  return true;
}

Result<Value> job_body(const Invocation& args, CliContext& cli) {
  Result<Value> body = what_runs(args, cli);
  if (!body) return body;
  if (Value select = selectors_of(args); select.size() > 0) body->set("select", std::move(select));
  if (args.has("batch")) body->set("batch", parse_amount(args.text("batch")));
  for (const char* key : {"max-failures", "batch-wait"})
    if (args.has(key) && !args.has("batch"))
      cli.terminal.err(
          fmt::format("warning: --{} has no effect without --batch: all nodes begin at once\n", key));
  // --batch implies --max-failures 0.
  if (args.has("max-failures") || args.has("batch"))
    body->set("max_failures", parse_amount(args.text("max-failures", "0")));
  Result<Value> env = env_member(args.all("env"));
  if (!env) return env;
  if (env->size() > 0) body->set("env", *std::move(env));
  if (args.has("dir")) body->set("working_dir", args.text("dir"));
  for (const auto& [key, member] : {std::pair{"timeout", "timeout_ms"}, {"batch-wait", "batch_wait_ms"}}) {
    const auto span = args.duration(key, {});
    if (!span) return fail(span.error());
    if (args.has(key)) body->set(member, span->count());
  }
  return body;
}

}  // namespace p2p
