#include "cli/commands/shell/replay.hpp"

#include <array>
#include <ranges>

#include <poll.h>

#include "base/files/staged_file.hpp"
#include "base/log/log_line.hpp"
#include "cli/commands/shell/local_terminal.hpp"
#include "cli/output/errors.hpp"
#include "shell/cast_events.hpp"

namespace p2p {
namespace {

constexpr double longest_replay_pause = 2;  // seconds
constexpr std::chrono::seconds recording_silence{30};

struct FetchedRecording {
  std::string bytes;
  bool is_running = false;
};

Result<FetchedRecording> fetch_recording(P2PClient& client, const std::string& node, const std::string& id) {
  const Result<ChannelAccess> access = client.channel_access(node);
  if (!access) return fail(access.error());
  Result<Channel> channel =
      open_channel(*access, {.node = node, .kind = "recording", .params = Value{{"id", id}}});
  if (!channel) return fail(channel.error());
  const BlockedSignals interrupt({SIGINT});
  channel->set_interrupt(interrupt.fd());
  channel->set_timeout(recording_silence);
  const Result<Value> facts = channel->receive_message();
  if (!facts) return fail(facts.error());
  FetchedRecording recording{{}, (*facts)["running"] == Value(true)};
  while (recording.bytes.size() <= Recorder::max_size + Recorder::marker_room) {
    const Result<ChannelFrame> frame = channel->receive();
    if (!frame) return fail(frame.error());
    if (frame->type == Channel::Type::error) return fail(frame->message().error());
    if (frame->type == Channel::Type::end) return recording;
    if (frame->type == Channel::Type::data) recording.bytes += frame->body;
  }
  return fail(Errc::too_large, node + " sent a recording of more than 64 MiB");
}

/// Calls `take` for each line after the header, with none for a damaged one, until it returns false.
void for_each_cast_event(std::string_view bytes,
                         const std::function<bool(const std::optional<CastEvent>&)>& take) {
  for (const auto line : bytes | std::views::split('\n') | std::views::drop(1))
    if (!line.empty() && !take(parse_cast_event(std::string_view(line)))) return;
}

/// False when the user stops the replay.
bool pause_replay(const LocalTerminal& terminal, const Clock& clock, Instant until) {
  do {
    std::array<pollfd, 2> watched{
        {{terminal.signals(), POLLIN, 0}, {terminal.is_raw() ? STDIN_FILENO : -1, POLLIN, 0}}};
    (void)::poll(watched.data(), watched.size(),
                 std::max(0, static_cast<int>(milliseconds(until - clock.now()))));
    if (watched[0].revents != 0 && terminal.take_signal() != SIGWINCH) return false;
    char key = 0;
    if (watched[1].revents != 0 && (::read(STDIN_FILENO, &key, 1) <= 0 || key == '\x03')) return false;
  } while (clock.now() + std::chrono::milliseconds(1) < until);
  return true;
}

/// With the recorded timing on a terminal, and at once otherwise. False when the user stops it.
bool play_recording(CliContext& cli, std::string_view bytes, double speed) {
  std::optional<LocalTerminal> terminal;
  if (cli.terminal.info().out_is_terminal) terminal.emplace(cli.terminal);
  Instant due = cli.clock.now();
  double time = 0;
  bool is_playing = true;
  for_each_cast_event(bytes, [&](const std::optional<CastEvent>& event) {
    if (!event || event->code != 'o') return true;
    const double pause =
        std::clamp(event->time - std::exchange(time, event->time), 0.0, longest_replay_pause);
    due += std::chrono::duration_cast<Instant::duration>(std::chrono::duration<double>(pause / speed));
    is_playing = !terminal || pause_replay(*terminal, cli.clock, due);
    if (is_playing) cli.terminal.out(event->text);
    return is_playing && !cli.terminal.reader_has_gone();
  });
  if (!terminal) return true;
  // The terminal may still be replying to queries in the output.
  (void)pause_replay(*terminal, cli.clock, cli.clock.now() + std::chrono::milliseconds(200));
  terminal->reset_screen();
  return is_playing;
}

/// Says how the shell ended, and what is missing. False when something is.
bool report_recording(Terminal& terminal, const FetchedRecording& recording) {
  std::vector<std::string> faults;
  std::size_t damaged = 0;
  // The last line of a running shell may be half written.
  const std::size_t size = recording.is_running ? recording.bytes.rfind('\n') + 1 : recording.bytes.size();
  for_each_cast_event(std::string_view(recording.bytes).substr(0, size),
                      [&](const std::optional<CastEvent>& event) {
                        if (!event) ++damaged;
                        if (event && event->code == 'm' && event->text.starts_with(Recorder::gap_marker))
                          faults.push_back(fmt::format("after {:.0f} s, {}", event->time, event->text));
                        return true;
                      });
  if (damaged > 0) faults.push_back(fmt::format("the recording has damaged lines: {}", damaged));
  if (const std::optional<std::string> end = recorded_end(recording.bytes))
    terminal.note("the shell ended: " + escape_control(*end) + '\n');
  else if (recording.is_running)
    terminal.err("the shell is still open; this is its output so far\n");
  else
    faults.emplace_back(
        "the recording has no end marker, so it may be incomplete: the shell did not start, it was killed, "
        "or the disk was full");
  for (const std::string& fault : faults) terminal.err("warning: " + escape_control(fault) + '\n');
  return faults.empty();
}

}  // namespace

Result<int> replay_shell(const Invocation& args, CliContext& cli, P2PClient& client,
                         const std::string& node) {
  const Result<std::int64_t> speed = args.number("speed", 1, 1, 1000);
  if (!speed) return fail(speed.error());
  const Result<FetchedRecording> recording = fetch_recording(client, node, args.text("replay"));
  if (!recording) return fail(recording.error());
  if (args.text("save") == "-") {
    cli.terminal.out(recording->bytes);
  } else if (args.has("save")) {
    if (auto saved = write_atomically(args.text("save"), recording->bytes, {.may_replace = false}); !saved)
      return fail(saved.error());
  } else if (!play_recording(cli, recording->bytes, static_cast<double>(*speed))) {
    return exit_interrupted;
  }
  return report_recording(cli.terminal, *recording) ? 0 : exit_partial;
}

}  // namespace p2p
