#include "cli/output/watch.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include <fcntl.h>
#include <termios.h>
#include <unistd.h>

#include "base/json/json.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/errors.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {
namespace {

// QuitKey: while it exists, the key q on the terminal of stdin calls a function, without Enter. The destructor restores
// the terminal's settings. Does nothing when stdin is no terminal.

class QuitKey {
 public:
  QuitKey(Loop& loop, std::function<void()> on_press);
  QuitKey(const QuitKey&) = delete;
  QuitKey& operator=(const QuitKey&) = delete;
  ~QuitKey();

 private:
  void read_keys();

  const std::function<void()> on_press_;
  termios settings_{};
  int flags_ = 0;
  std::optional<FdWatch> watch_;
};

QuitKey::QuitKey(Loop& loop, std::function<void()> on_press) : on_press_(std::move(on_press)) {
  // A background job that changed the terminal's settings would be stopped.
  if (::tcgetattr(STDIN_FILENO, &settings_) != 0 || ::tcgetpgrp(STDIN_FILENO) != ::getpgrp()) return;
  flags_ = ::fcntl(STDIN_FILENO, F_GETFL);
  termios single_keys = settings_;
  single_keys.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
  if (::tcsetattr(STDIN_FILENO, TCSANOW, &single_keys) == 0)
    watch_.emplace(loop, STDIN_FILENO, [this] { read_keys(); });
}

QuitKey::~QuitKey() {
  if (!watch_) return;
  watch_.reset();
  (void)::fcntl(STDIN_FILENO, F_SETFL, flags_);
  (void)::tcsetattr(STDIN_FILENO, TCSANOW, &settings_);
}

void QuitKey::read_keys() {
  char keys[64];
  const ssize_t got = ::read(STDIN_FILENO, keys, sizeof keys);
  const bool is_hung_up = got == 0;
  const std::string_view pressed(keys, got > 0 ? static_cast<std::size_t>(got) : 0);
  if (is_hung_up || pressed.find_first_of("qQ") != std::string_view::npos) on_press_();
}

constexpr std::chrono::milliseconds default_interval{1000};

bool is_redrawn(const CliContext& cli) {
  return cli.terminal.info().out_is_terminal &&
         (cli.output == OutputFormat::table || cli.output == OutputFormat::wide);
}

/// Fetches the document every `interval` and passes it to `show`.
Result<int> poll_document(CliContext& cli, NodeSession& session, const std::function<Result<Value>()>& fetch,
                          const std::function<void(const Value&)>& show,
                          std::chrono::milliseconds interval = default_interval) {
  bool first = true, lost = false, quit = false;
  std::optional<QuitKey> quit_key;
  if (is_redrawn(cli))
    quit_key.emplace(session.client().loop(), [&] {
      quit = true;
      session.client().cancel();
    });
  for (;;) {
    if (session.deadline() && cli.clock.now() >= *session.deadline())
      return fail(Errc::timeout, "stopped after --timeout");
    session.client().set_timeout(session.timeout());
    const Result<Value> document = fetch();
    if (quit) return 0;
    if (!document && (first || session.client().cancelled())) return fail(document.error());
    if (!document && !lost) cli.terminal.note("--- " + document.error().message() + "; retrying ---\n");
    if (document && lost)
      cli.terminal.note("--- " + session.client().address() + " is responding again ---\n");
    lost = !document;
    first = false;
    if (document) show(*document);
    if (cli.terminal.reader_has_gone()) return 0;
    if (!session.client().wait(interval)) {
      if (quit) return 0;
      return fail(interrupted_error());
    }
  }
}

/// A full screen that is redrawn in place.
class Screen {
 public:
  explicit Screen(Terminal& terminal) : terminal_(terminal) {}
  void show(const std::string& text) {
    if (text == last_) return;
    std::string lines;  // each line clears its rest, the last one also the screen below
    for (const char c : text) lines += c == '\n' ? std::string("\x1b[K\n") : std::string(1, c);
    terminal_.out((last_.empty() ? "\x1b[2J\x1b[H" : "\x1b[H") + lines + "\x1b[J");
    last_ = text;
  }

 private:
  Terminal& terminal_;
  std::string last_;
};

/// The row as text for comparison, without columns that change with time.
std::string comparable_text(const ListLayout& layout, const Value& row, WallTime now) {
  std::string text;
  for (const Column& column : layout.columns)
    if (column.cell != Cell::ago && column.cell != Cell::age)
      text += cell_text(column.cell, member_at(row, column.member), now) + '\n';
  return text + (layout.row_note == nullptr ? "" : layout.row_note(row));
}

/// For pipes: prints each row that is new or has changed.
class ChangePrinter {
 public:
  ChangePrinter(CliContext& cli, const ListLayout& layout) : cli_(cli), layout_(layout) {}

  void show(const Value& document) {
    const Value& rows = document[layout_.member];
    Value changed = Value::array();
    std::map<std::string, std::string> now;
    for (std::size_t i = 0; i < rows.size(); ++i) {
      const std::string name = row_name(layout_, rows[i]);
      const auto [at, is_new] = now.emplace(name, comparable_text(layout_, rows[i], cli_.clock.wall()));
      const auto before = before_.find(name);
      if (before == before_.end() || before->second != at->second) changed.push_back(rows[i]);
    }
    bool gone = false;
    for (const auto& [name, text] : before_)
      if (!now.contains(name)) {
        cli_.terminal.note("--- " + name + " is no longer listed ---\n");
        gone = true;
      }
    before_ = std::move(now);
    if (changed.size() > 0 || gone || first_) print(document, std::move(changed));
    first_ = false;
  }

 private:
  void print(const Value& document, Value changed) {
    if (cli_.output == OutputFormat::json || cli_.output == OutputFormat::yaml) {
      if (cli_.output == OutputFormat::yaml) cli_.terminal.out("---\n");
      return print_list(cli_, layout_, document);
    }
    if (cli_.output == OutputFormat::csv)
      return cli_.terminal.out((first_ ? csv_heading(layout_) : "") + csv_rows(layout_, changed));
    Value part = Value::object();
    part.set(layout_.member, std::move(changed));
    if (cli_.output == OutputFormat::ndjson || cli_.output == OutputFormat::name)
      return print_list(cli_, layout_, part);
    const std::vector<std::string> lines = table_lines(layout_, part, table_style(cli_));
    for (std::size_t i = first_ ? 0 : 1; i < lines.size(); ++i) cli_.terminal.out(lines[i] + '\n');
  }

  CliContext& cli_;
  const ListLayout& layout_;
  std::map<std::string, std::string> before_;
  bool first_ = true;
};

}  // namespace

Result<int> watch_list(CliContext& cli, NodeSession& session, const ListLayout& layout,
                       const std::function<Result<Value>()>& fetch) {
  if (is_redrawn(cli)) {
    Screen screen(cli.terminal);
    return poll_document(cli, session, fetch, [&](const Value& document) {
      screen.show(table_text(layout, document, table_style(cli)));
    });
  }
  ChangePrinter changes(cli, layout);
  return poll_document(cli, session, fetch, [&](const Value& document) { changes.show(document); });
}

Result<int> watch_screen(CliContext& cli, NodeSession& session, const std::function<Result<Value>()>& fetch,
                         const std::function<std::string(const Value&)>& draw,
                         std::chrono::milliseconds interval) {
  Screen screen(cli.terminal);
  std::string last;
  const auto show = [&](const Value& document) {
    if (is_redrawn(cli)) return screen.show(draw(document));
    if (is_machine_readable(cli.output)) return print_document(cli.terminal, cli.output, document);
    const std::string text = draw(document);
    if (text != last) cli.terminal.out((last.empty() ? "" : "\n") + text);
    last = text;
  };
  return poll_document(cli, session, fetch, show, interval);
}

}  // namespace p2p
