#include "jobs/output/output_handover.hpp"

#include <p2p/detail/base64.hpp>
#include <sys/stat.h>

#include "base/threads/pool_job.hpp"
#include "jobs/planning/job_request.hpp"

namespace p2p {
namespace {

/// Workers lack the scope.
constexpr PeerRoute handover_route{.verb = "POST",
                                   .pattern = "/peer/jobs/output",
                                   .scope = "admin:nodes",
                                   .max_request = 2 * JobLog::max_row_bytes,
                                   .timeout = std::chrono::seconds(30)};
constexpr std::size_t handover_slice = std::size_t{384} << 10;  // a string in a request has at most 1 MiB
constexpr std::uint64_t longest_handover_pause = 60;            // seconds

std::vector<std::filesystem::path> files_in_folder(const std::filesystem::path& folder,
                                                   std::error_code& error) {
  std::vector<std::filesystem::path> files;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error))
    files.push_back(at->path());
  return files;
}

}  // namespace

OutputHandover::OutputHandover(Peers& peers, const Leadership& leadership, Log& log,
                               const std::filesystem::path& jobs_folder, Receiver receive)
    : peers_(peers),
      leadership_(leadership),
      log_(log),
      folder_(jobs_folder / "handover"),
      receive_(std::move(receive)) {
  std::error_code is_missing;
  for (const std::filesystem::path& file : files_in_folder(folder_, is_missing)) add(file);
  peers_.handle(handover_route, [this](const PeerCall& call, NodeDone reply) {
    std::vector<std::string> slices;
    std::string rows;
    Result<void> taken = read_job_texts(call.body, "rows", slices);
    for (const std::string& slice : slices)
      if (!detail::append_from_base64(slice, rows)) taken = invalid_job("rows: expected base64");
    if (taken) taken = receive_(text_in(call.body["job"]), rows);
    taken ? reply(Value::object()) : reply(fail(taken.error()));
  });
}

void OutputHandover::add(const std::filesystem::path& file) {
  std::string job;
  std::uint64_t begin = 0;
  if (!JobLog::parse_name(file.filename().string(), job, begin)) return;
  pieces_.push_back({job, file, std::make_shared<JobLog>(folder_, job, std::vector{begin}), begin});
  pieces_.sort([](const Piece& a, const Piece& b) {
    return std::tie(a.job, a.sent_until) < std::tie(b.job, b.sent_until);
  });
}

Result<void> OutputHandover::take(const std::string& job) {
  std::error_code error;
  for (const std::filesystem::path& file : files_in_folder(folder_.parent_path(), error)) {
    std::string owner;
    std::uint64_t begin = 0;
    if (error || !JobLog::parse_name(file.filename().string(), owner, begin) || owner != job) continue;
    (void)::mkdir(folder_.c_str(), 0700);  // if that fails, so does the next step
    std::filesystem::rename(file, folder_ / file.filename(), error);
    if (!error) add(folder_ / file.filename());
  }
  return error ? fail(Errc::unavailable, error.message()) : Result<void>();
}

/// The pieces of one job go in their order.
void OutputHandover::tick() {
  std::string_view job_before;
  for (Piece& piece : pieces_) {
    if (is_sending_) return;
    if (std::exchange(job_before, piece.job) == piece.job || peers_.loop().clock().now() < piece.next_try)
      continue;
    is_sending_ = true;
    run_on_pool(
        peers_.loop(), alive_, [log = piece.log, at = piece.sent_until] { return log->read(at, at); },
        [this, &piece](const Result<JobLog::Part>& part) {
          part ? send(piece, *part) : postpone(piece, part.error());
        });
  }
}

/// The last request has no rows, and is confirmed when the others are on disk.
void OutputHandover::send(Piece& piece, const JobLog::Part& part) {
  const auto on_response = [this, &piece, end = part.begin + part.rows.size(),
                            is_last = part.rows.empty()](const auto& taken) {
    if (!taken) return postpone(piece, taken.error());
    is_sending_ = false;
    piece.sent_until = end;
    if (is_last) remove(piece);
    tick();
  };
  const std::vector<std::string>& all = leadership_.coordinators();
  const std::string& keeper = all.empty() ? peers_.self() : all[piece.keeper % all.size()];
  if (keeper == peers_.self()) return on_response(receive_(piece.job, part.rows));
  Value slices = Value::array();
  for (std::size_t at = 0; at < part.rows.size(); at += handover_slice)
    slices.push_back(detail::to_base64(std::string_view(part.rows).substr(at, handover_slice)));
  peers_.request(handover_route,
                 {.node = keeper, .body = Value{{"job", piece.job}, {"rows", std::move(slices)}}},
                 on_response);
}

void OutputHandover::postpone(Piece& piece, const Error& error) {
  is_sending_ = false;
  const Clock& clock = peers_.loop().clock();
  piece.next_try = clock.now() + std::chrono::seconds(std::min(++piece.refusals / 8, longest_handover_pause));
  if (error.code() == Errc::unavailable && piece.refusals % 8 != 0) return;  // it probably has the job
  ++piece.keeper;
  piece.sent_until = piece.log->begin();
  struct stat status{};
  if (piece.refusals / 8 < longest_handover_pause ||
      (::stat(piece.file.c_str(), &status) == 0 &&
       clock.wall() - WallTime(std::chrono::seconds(status.st_ctime)) < longest_wait))
    return;
  log_.warn("Jobs", "output of job {} is deleted, because no coordinator has taken it for 90 days: {}",
            piece.job, error.message());
  remove(piece);
}

void OutputHandover::remove(Piece& piece) {
  piece.log->remove();
  std::erase_if(pieces_, [&piece](const Piece& each) { return &each == &piece; });
}

}  // namespace p2p
