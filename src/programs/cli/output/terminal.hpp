// Terminal: writes data to stdout and messages to stderr, with colour where it is supported. When the reader
// of stdout has gone (`| head -1`), output stops without an error.
//
// All commands except coordinator and worker write to stdout and stderr only through this class.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace p2p {

enum class Colour { none, bold, dim, red, green, yellow, cyan, blue, magenta };
enum class ColourMode { automatic, always, never };

inline constexpr std::size_t uncut_columns = 1000;  ///< the width when a program reads the output

class Terminal {
 public:
  struct Info {
    bool out_is_terminal = false, err_is_terminal = false, in_is_terminal = false;
    std::size_t columns = 100;  ///< width for tables
    std::size_t lines = 24;     ///< height of the terminal
  };
  /// Inspects the streams of this process. `columns`: the value of $COLUMNS, used when stdout is not a
  /// terminal; 0: not set.
  [[nodiscard]] static Info detect(std::size_t columns);

  explicit Terminal(Info facts) : info_(facts) {}
  Terminal(const Terminal&) = delete;
  Terminal& operator=(const Terminal&) = delete;
  virtual ~Terminal() = default;

  [[nodiscard]] const Info& info() const noexcept { return info_; }
  void set_colour(ColourMode mode) noexcept { colour_ = mode; }
  void set_quiet(bool quiet) noexcept { quiet_ = quiet; }

  /// Writes data to stdout.
  void out(std::string_view text);
  /// Writes a message to stderr, unless --quiet was given.
  void note(std::string_view text);
  /// Writes an error or a prompt to stderr, also with --quiet.
  void err(std::string_view text);

  /// `text` in colour if stdout (or stderr) shows colours, otherwise unchanged.
  [[nodiscard]] std::string paint_out(Colour colour, std::string_view text) const;
  [[nodiscard]] std::string paint_err(Colour colour, std::string_view text) const;
  [[nodiscard]] bool out_has_colour() const noexcept;

  /// Whether a write to stdout failed because its reader has gone; the command can then stop.
  [[nodiscard]] bool reader_has_gone() const noexcept { return out_error_ == pipe_closed; }
  /// As reader_has_gone(), but also checks the pipe without writing, so that `events | grep -m 1 dead` ends.
  [[nodiscard]] bool check_reader();
  /// The errno of a failed write to stdout; 0 when all was written or the reader has gone.
  [[nodiscard]] int out_error() const noexcept { return reader_has_gone() ? 0 : out_error_; }

 protected:
  /// Writes the whole text. Returns 0 or errno.
  virtual int write(int fd, std::string_view text);
  /// Whether stdout is a pipe whose reader has closed it.
  [[nodiscard]] virtual bool pipe_is_broken() const noexcept;

 private:
  static const int pipe_closed;
  Info info_;
  ColourMode colour_ = ColourMode::automatic;
  bool quiet_ = false;
  int out_error_ = 0;
};

}  // namespace p2p
