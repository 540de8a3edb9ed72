#include "cli/commands/client/console.hpp"

#include <cerrno>
#include <optional>

#include <unistd.h>

#include "cli/command_line/command.hpp"
#include "cli/output/errors.hpp"
#include "cli/program.hpp"

namespace p2p {
namespace {

constexpr std::size_t longest_line = 64 * 1024;

/// None at the end of the input.
std::optional<std::string> read_line() {
  std::string line;
  for (char c = 0; line.size() < longest_line;) {
    const ssize_t count = ::read(STDIN_FILENO, &c, 1);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return line.empty() ? std::nullopt : std::optional(line);
    if (c == '\n') return line;
    line += c;
  }
  return line;
}

void run_line(std::vector<std::string> words, CliContext& cli) {
  if (words.front().ends_with("p2p_admin")) words.erase(words.begin());  // pasted with the program's name
  if (words.empty()) return;
  const Command* command = find_command(words.front());
  if (command != nullptr && command->group == Group::run) {
    print_error(cli.terminal, OutputFormat::table,
                Error(Errc::invalid_params,
                      words.front() + " cannot run inside the prompt: start it in another terminal"));
    return;
  }
  CliContext context{cli.terminal, cli.environment, cli.clock};
  (void)run_program(words, context);  // it has printed its errors
}

}  // namespace

Result<std::vector<std::string>> split_line(std::string_view line) {
  std::vector<std::string> words;
  std::optional<std::string> word;
  char quote = 0;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (quote == 0 && (c == ' ' || c == '\t' || c == '\r')) {
      if (word) words.push_back(*std::exchange(word, std::nullopt));
      continue;
    }
    if (!word) word.emplace();
    if (c == quote)
      quote = 0;
    else if (quote == 0 && (c == '\'' || c == '"'))
      quote = c;
    else if (c == '\\' && quote != '\'' && i + 1 < line.size())
      *word += line[++i];
    else
      *word += c;
  }
  if (quote != 0) return fail(Errc::invalid_params, std::string("missing closing ") + quote);
  if (word) words.push_back(*std::move(word));
  return words;
}

void run_console(CliContext& cli) {
  for (;;) {
    cli.terminal.err("p2p_admin> ");
    const std::optional<std::string> line = read_line();
    if (!line) return cli.terminal.err("\n");
    Result<std::vector<std::string>> words = split_line(*line);
    if (!words) {
      print_error(cli.terminal, OutputFormat::table, words.error());
    } else if (!words->empty()) {
      if (words->front() == "exit" || words->front() == "quit") return;
      run_line(*std::move(words), cli);
    }
    if (cli.terminal.reader_has_gone()) return;
  }
}

}  // namespace p2p
