#include "records/journal/journal_readers.hpp"

#include <cerrno>
#include <functional>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"
#include "net/loop/fd_watch.hpp"
#include "net/processes/child_process.hpp"
#include "records/journal/journal_scan.hpp"

namespace p2p {
namespace {

constexpr std::size_t journal_read_size = std::size_t{64} * 1024;  // in one turn of the loop

struct JournalPipe {
  explicit JournalPipe(int flags) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC | flags) != 0)
      throw Error(Errc::unavailable, "the journal cannot be read: cannot create a pipe: " +
                                         std::generic_category().message(errno));
    read_end = UniqueFd(ends[0]);
    write_end = UniqueFd(ends[1]);
    ::fcntl(read_end.get(), F_SETFL, O_NONBLOCK);
  }

  /// Empty when there is nothing at the moment; none at the end.
  [[nodiscard]] std::optional<std::string> read() const {
    std::string bytes(journal_read_size, '\0');
    const ssize_t size = ::read(read_end.get(), bytes.data(), bytes.size());
    if (size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR)) return std::nullopt;
    bytes.resize(size < 0 ? 0 : static_cast<std::size_t>(size));
    return bytes;
  }

  UniqueFd read_end, write_end;
};

/// One run of journalctl.
struct JournalRun {
  JournalPipe output{0};
  JournalPipe errors{O_NONBLOCK};  // read only at the end, so it must never make journalctl wait
  JournalExport parser;
  std::string shown_units;
  bool is_read_to_end = false;
  std::optional<ChildResult> result;
  std::unique_ptr<ChildProcess> process;
  std::optional<FdWatch> watch;
};

Error journalctl_not_started(const Error& why) {
  if (why.code() == Errc::not_found)
    return {Errc::unavailable, "the machine has no journal: journalctl is not installed"};
  return {Errc::unavailable, "the journal cannot be read: " + why.message()};
}

}  // namespace

class JournalReaders::Reader final : public system_service::JournalLines {
 public:
  Reader(JournalReaders& owner, std::shared_ptr<JournalSteps> scan) : owner_(owner), scan_(std::move(scan)) {
    start_step();
    owner_.readers_.insert(this);
  }
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;
  ~Reader() override { owner_.readers_.erase(this); }

  std::vector<Value> next() override {
    if (is_stopped_) throw Error(Errc::draining, "the node is stopping");
    if (run_ != nullptr && read(*run_)) start_step();
    return scan_->take_rows();
  }

  void notify(std::function<void()> callback) override {
    callback_ = std::move(callback);
    if (run_ == nullptr) return;
    run_->watch.reset();
    if (!callback_) return;
    if (is_stopped_ || (run_->is_read_to_end && run_->result)) return wake();
    if (!run_->is_read_to_end)
      run_->watch.emplace(owner_.loop_, run_->output.read_end.get(), [this] { wake(); });
  }

  [[nodiscard]] bool is_finished() const override { return run_ == nullptr; }

  void stop() {
    is_stopped_ = true;
    wake();
  }

 private:
  void start_step() {
    run_.reset();
    if (scan_->step() == JournalSteps::Step::done) return;
    auto run = std::make_unique<JournalRun>();
    ChildSpec spec;
    spec.argv = scan_->command();
    spec.environment = {"PATH=" + owner_.path_, "LC_ALL=C", "SYSTEMD_COLORS=0"};
    spec.output = run->output.write_end.get();
    spec.errors = run->errors.write_end.get();
    spec.time_limit = scan_->time_limit();
    auto started = ChildProcess::start(owner_.loop_, spec, [this](ChildResult result) {
      run_->result = std::move(result);
      wake();
    });
    if (!started && scan_->step() == JournalSteps::Step::units) {
      scan_->end_units("");
      return start_step();
    }
    if (!started) throw journalctl_not_started(started.error());
    run->process = *std::move(started);
    run->output.write_end.reset();
    run->errors.write_end.reset();
    run_ = std::move(run);
  }

  /// Returns whether the run is over.
  bool read(JournalRun& run) {
    const JournalSteps::Step step = scan_->step();
    const std::optional<std::string> bytes = run.output.read();
    run.is_read_to_end = !bytes;
    if (step == JournalSteps::Step::units) {
      if (bytes && run.shown_units.size() < journal_read_size) run.shown_units += *bytes;
      if (!bytes && run.result) scan_->end_units(run.shown_units);
    } else if (bytes) {
      for (const JournalEntry& entry : run.parser.add(*bytes))
        if (scan_->step() == step) scan_->add(entry);
    } else if (run.result) {
      end_step(*run.result, run.errors.read().value_or(""));
      return true;
    }
    return scan_->step() != step;
  }

  void end_step(const ChildResult& result, std::string_view errors) {
    if (result.not_started) throw journalctl_not_started(*result.not_started);
    const Result<void> ended =
        scan_->end_step(result.signal != 0 ? -result.signal : result.exit_code, errors);
    if (!ended) throw Error(ended.error());
  }

  void wake() {
    if (run_ != nullptr) run_->watch.reset();
    if (callback_) std::exchange(callback_, {})();
  }

  JournalReaders& owner_;
  const std::shared_ptr<JournalSteps> scan_;
  std::unique_ptr<JournalRun> run_;
  std::function<void()> callback_;
  bool is_stopped_ = false;
};

std::unique_ptr<system_service::JournalLines> JournalReaders::open(
    const system_service::JournalFilter& filter) {
  Result<JournalScan> scan = JournalScan::begin(filter, node_, loop_.clock().wall());
  if (!scan) throw Error(scan.error());
  return open(std::make_shared<JournalScan>(*std::move(scan)));
}

std::unique_ptr<system_service::JournalLines> JournalReaders::open(std::shared_ptr<JournalSteps> steps) {
  if (readers_.size() >= max_readers)
    throw Error(
        Errc::overloaded,
        fmt::format("the journal already has {} readers, which is the limit; try again later", max_readers));
  return std::make_unique<Reader>(*this, std::move(steps));
}

void JournalReaders::end_all() {
  for (Reader* reader : readers_) reader->stop();
}

}  // namespace p2p
