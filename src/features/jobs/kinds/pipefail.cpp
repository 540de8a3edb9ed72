#include "jobs/kinds/pipefail.hpp"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <utility>
#include <vector>

#include "base/text/text_encoding.hpp"
#include "jobs/planning/job_request.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

/// The inner subshell may itself die of SIGPIPE, or use `exec` or traps. The leading blank keeps `$(` from becoming `$((`.
constexpr std::string_view before_pipe_writer = " ( trap '[ $? != 141 ] || exit 0' EXIT; ( ";
constexpr std::string_view after_pipe_writer = " ) ) ";

/// Older versions of dash lack pipefail. With these options, bash behaves like them.
constexpr std::string_view pipefail_probe = "(set -o pipefail) 2>/dev/null";
constexpr std::string_view bash_for_dash = "bash --posix -O xpg_echo";

/// Finds the commands that are followed by `|` in POSIX shell syntax. It does not check that syntax; the shell does.
class PipeWriterFinder {
 public:
  /// By the position in the text.
  using Insertions = std::multimap<std::size_t, std::string_view>;

  explicit PipeWriterFinder(std::string_view text) : text_(text) {}

  Insertions find() && {
    read_list({});
    return std::move(insertions_);
  }

 private:
  static constexpr int max_depth = 64;

  struct HereDocument {
    std::string delimiter;
    bool strips_tabs = false;
  };

  [[nodiscard]] bool is_at_end() const { return at_ >= text_.size(); }
  [[nodiscard]] std::string_view rest() const { return text_.substr(std::min(at_, text_.size())); }
  [[nodiscard]] bool is_at_one_of(std::string_view marks) const {
    return !is_at_end() && marks.contains(text_[at_]);
  }
  [[nodiscard]] bool is_at_word_end() const { return is_at_end() || is_at_one_of(" \t\n|&;<>()"); }
  void give_up() { at_ = text_.size(); }

  bool take(std::string_view mark) {
    if (!rest().starts_with(mark)) return false;
    at_ += mark.size();
    return true;
  }

  bool take_keyword(std::string_view keyword) {
    const std::size_t begin = at_;
    if (take(keyword) && is_at_word_end()) return true;
    at_ = begin;
    return false;
  }

  bool take_any_keyword(std::initializer_list<std::string_view> keywords) {
    return std::ranges::any_of(keywords, [this](std::string_view each) { return take_keyword(each); });
  }

  void skip_past(std::string_view mark) {
    const std::size_t found = text_.find(mark, at_);
    at_ = found == std::string_view::npos ? text_.size() : found + mark.size();
  }

  /// And a comment, without its line end.
  void skip_blanks() {
    while (take(" ") || take("\t") || take("\\\n")) {
    }
    if (is_at_one_of("#")) at_ = std::min(text_.find('\n', at_), text_.size());
  }

  void skip_here_document(const HereDocument& document) {
    while (!is_at_end()) {
      std::string_view line = rest().substr(0, rest().find('\n'));
      skip_past("\n");
      if (document.strips_tabs) line.remove_prefix(std::min(line.find_first_not_of('\t'), line.size()));
      if (line == document.delimiter) return;
    }
  }

  void skip_blank_lines() {
    for (skip_blanks(); take("\n"); skip_blanks())
      for (const HereDocument& document : std::exchange(here_documents_, {})) skip_here_document(document);
  }

  /// Runs a step that may nest.
  template <class Step>
  void descend(Step step) {
    if (depth_ == max_depth) return give_up();
    ++depth_;
    step();
    --depth_;
  }

  /// Up to and including `closer`.
  void read_enclosed(char closer, bool is_quoted) {
    descend([&] {
      while (!is_at_end() && text_[at_] != closer) {
        if (closer == ')' && take("("))
          read_enclosed(')', is_quoted);
        else
          read_word_part(is_quoted);
      }
      ++at_;
    });
  }

  /// Backslashes have a meaning of their own in there.
  void read_backquotes() {
    const std::size_t begin = at_;
    while (!is_at_end() && text_[at_] != '`') at_ += text_[at_] == '\\' ? 2U : 1U;
    const std::string_view inner = text_.substr(begin, at_ - begin);
    ++at_;
    if (inner.contains('\\')) return;
    for (const auto& [position, mark] : PipeWriterFinder(inner).find())
      insertions_.emplace(begin + position, mark);
  }

  void read_word_part(bool is_quoted) {
    if (take("$(("))
      read_arithmetic();
    else if (take("$("))
      read_list(")");
    else if (take("${"))
      read_enclosed('}', is_quoted);
    else if (take("`"))
      read_backquotes();
    else if (take("\""))
      read_enclosed('"', true);
    else if (!is_quoted && take("$'"))
      read_enclosed('\'', true);
    else if (!is_quoted && take("'"))
      skip_past("'");
    else
      at_ += text_[at_] == '\\' ? 2U : 1U;
  }

  void read_arithmetic() {
    read_enclosed(')', false);
    if (!take(")")) give_up();
  }

  void read_word() {
    while (!is_at_word_end()) read_word_part(false);
  }

  void read_redirection() {
    if (take("<<<") || take(">|") || take(">&") || take("<&") || take("&>")) return;
    if (take("<(") || take(">(")) {
      read_list(")");
      return;
    }
    if (!take("<<")) {
      ++at_;
      return;
    }
    HereDocument document{.delimiter = {}, .strips_tabs = take("-")};
    skip_blanks();
    const std::size_t begin = at_;
    read_word();
    document.delimiter = text_.substr(begin, at_ - begin);
    std::erase_if(document.delimiter, [](char c) { return c == '\'' || c == '"' || c == '\\'; });
    here_documents_.push_back(std::move(document));
  }

  void read_case() {
    skip_blanks();
    read_word();
    skip_blank_lines();
    if (!take_keyword("in")) return give_up();
    for (skip_blank_lines(); !is_at_end() && !take_keyword("esac"); skip_blank_lines()) {
      take("(");
      read_enclosed(')', false);
      if (read_list("esac")) return;
    }
  }

  void read_compound_command() {
    if (take("(("))
      read_arithmetic();
    else if (take("("))
      read_list(")");
    else if (take_keyword("{"))
      read_list("}");
    else if (take_keyword("if"))
      read_list("fi");
    else if (take_any_keyword({"while", "until"}))
      read_list("done");
    else if (take_keyword("for"))
      read_for_loop();
    else if (take_keyword("case"))
      descend([this] { read_case(); });
    else if (take_keyword("[["))
      skip_past(" ]]");
    else if (take_any_keyword({"function", "select", "coproc"}))
      give_up();
  }

  void read_for_loop() {
    skip_blanks();
    if (take("(("))
      read_arithmetic();
    else
      read_word();
    read_list("done");
  }

  /// With its arguments and redirections.
  void read_command() {
    read_compound_command();
    for (skip_blanks(); !is_at_end(); skip_blanks()) {
      if (is_at_one_of("<>") || rest().starts_with("&>")) {
        read_redirection();
      } else if (take("(")) {  // of a function's definition
        skip_blanks();
        if (!take(")")) return give_up();
        skip_blank_lines();
        read_compound_command();
      } else if (is_at_word_end() || is_at_keyword_after_compound()) {
        return;
      } else {
        read_word();
        is_after_compound_ = false;
      }
    }
  }

  /// As in `if (a) then` and `{ { a; } }`.
  [[nodiscard]] bool is_at_keyword_after_compound() {
    const std::size_t begin = at_;
    const bool is_found =
        is_after_compound_ && take_any_keyword({"then", "do", "else", "elif", "fi", "done", "esac", "}"});
    at_ = begin;
    return is_found;
  }

  void read_pipeline() {
    for (bool has_next = true; has_next;) {
      const std::size_t begin = at_;
      is_after_compound_ = false;
      read_command();
      if (rest().starts_with("||") || !is_at_one_of("|")) return;
      insertions_.emplace(begin, before_pipe_writer);
      insertions_.emplace(at_, after_pipe_writer);
      has_next = take("|&") || take("|");
      skip_blank_lines();
    }
  }

  /// Up to and including `closer`. Returns whether it has found that; in a `case`, it also ends after an item.
  bool read_list(std::string_view closer) {
    bool is_closed = false;
    descend([&] {
      for (skip_blank_lines(); !is_at_end(); skip_blank_lines()) {
        is_closed = closer == ")" ? take(closer) : !closer.empty() && take_keyword(closer);
        if (is_closed || (closer == "esac" && (take(";;&") || take(";;") || take(";&")))) return;
        if (is_at_one_of(")")) return give_up();
        if (is_at_one_of(";&|"))
          ++at_;
        else if (!take_any_keyword({"!", "then", "elif", "else", "do"}))
          read_pipeline();
      }
    });
    is_after_compound_ = true;
    return is_closed;
  }

  std::string_view text_;
  std::size_t at_ = 0;  // may be past the end
  int depth_ = 0;
  bool is_after_compound_ = false;
  std::vector<HereDocument> here_documents_;  // they begin after the present line
  Insertions insertions_;
};

/// All in the script's first line.
std::string script_with_pipefail(const std::string& script) {
  return std::string(pipefail_probe) + " || exec " + std::string(bash_for_dash) +
         R"( "$0" "$@"; set -o pipefail; )" + script;
}

std::string line_with_pipefail(const std::string& line) {
  const std::string arguments = R"( -o pipefail -c "$1" /bin/sh)";
  return "set -- " + shell_quote(line) + "; " + std::string(pipefail_probe) + " && exec /bin/sh" + arguments +
         "; exec " + std::string(bash_for_dash) + arguments;
}

}  // namespace

std::string with_sigpipe_ignored(std::string_view shell_text) {
  std::string text;
  std::size_t copied = 0;
  for (const auto& [position, mark] : PipeWriterFinder(shell_text).find()) {
    text.append(shell_text.substr(copied, position - copied)).append(mark);
    copied = position;
  }
  return text.append(shell_text.substr(copied));
}

JobSpec spec_for_machines(JobSpec spec) {
  using Form = CommandJob::Form;
  auto* const command = std::get_if<CommandJob>(&spec.work);
  if (command == nullptr || !command->has_pipefail || !command->text.contains('|')) return spec;
  std::string_view given = command->text;
  if (command->form == Form::script) given = without_byte_order_mark(given);
  // What follows the text of a self-extracting script must keep its position.
  if (command->form != Form::line && (given.starts_with("#!") || given.contains('\0'))) return spec;
  const std::string text = with_sigpipe_ignored(given);
  if (command->form == Form::line) command->text = line_with_pipefail(text);
  if (command->form == Form::line && command->text.size() > max_job_command) command->form = Form::script;
  if (command->form != Form::line) command->text = script_with_pipefail(text);
  return spec;
}

}  // namespace p2p
