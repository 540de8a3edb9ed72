#include "files/tree_sender.hpp"

#include <array>
#include <deque>
#include <map>

#include <fmt/format.h>
#include <poll.h>

#include "base/interrupted.hpp"
#include "base/json/json.hpp"
#include "files/file_names.hpp"
#include "files/text_diff.hpp"

namespace p2p {
namespace {

class TreeSender {
 public:
  TreeSender(Channel& channel, TreeOffers& offers, const SendOptions& options, const CopyListener& listener)
      : channel_(channel),
        options_(options),
        listener_(listener),
        offers_(offers),
        reader_(options.interrupt) {}

  Result<void> run() {
    while (!broken_ && state_ != State::confirmed) {
      if (state_ == State::offering && open_.size() <= max_open_offers / 2) {
        offer_more();
      } else if (!wanted_.empty()) {
        answer_next();
      } else if (state_ == State::offered && open_.empty()) {
        channel_.queue(Channel::Type::end);
        state_ = State::ended;
      } else {
        exchange(true);
      }
    }
    return broken_ ? Result<void>(fail(*broken_)) : Result<void>();
  }

 private:
  using Op = CopyMessage::Op;
  enum class State { offering, offered, ended, confirmed };
  struct Offered {
    SourceEntry entry;
    bool is_wanted = false;
    bool was_passed_on = false;
  };

  void offer_more() {
    while (!broken_ && open_.size() < max_open_offers) {
      std::optional<TreeOffers::Next> next = offers_.next();
      if (!next) {
        state_ = State::offered;
        return;
      }
      const CopyMessage offer = next->entry.offer;
      if (offer.op == Op::problem) options_.on_source({.op = Op::failed, .text = offer.text});
      if (offer.op == Op::file) open_.emplace(offer.id, Offered{std::move(next->entry)});
      if (!next->is_sent) post(offer);
    }
  }

  void answer_next() {
    const CopyMessage want = std::move(wanted_.front());
    wanted_.pop_front();
    const auto found = open_.find(want.id);
    if (found == open_.end()) return;
    const Offered offered = found->second;  // a copy, because the receiver may settle it meanwhile
    if (offered.was_passed_on) listener_.on_fallback(want.text);
    Result<CopyMessage> last = answer(offered, want);
    // After an interrupt the receiver must not get `abort`, or it would delete what the next copy can resume.
    if (!last && last.error().code() == Errc::cancelled) {
      exchange(false);
      if (broken_) return;
    }
    if (!last) options_.on_source({.op = Op::failed, .path = offered.entry.shown()});
    if (!last) last = CopyMessage{.op = Op::abort, .text = last.error().message()};
    last->id = want.id;
    if (const auto still = open_.find(want.id); still != open_.end() && last->op == Op::fetch)
      still->second = {offered.entry, false, true};
    else
      open_.erase(want.id);
    post(*last);
  }

  /// Gives the last message about the file.
  Result<CopyMessage> answer(const Offered& offered, const CopyMessage& want) {
    const Result<OpenedFile> file = offered.entry.open();
    if (!file) return fail(file.error());
    const std::string shown = offered.entry.shown();
    options_.on_source({.op = Op::read, .path = shown});
    if (!offered.entry.offer.size) return send_stream(*file, want.id, shown);
    const std::uint64_t size = size_of_file(file->facts);
    const bool may_pass_on = options_.has_other_source && !offered.was_passed_on && size >= min_passed_file;
    const Result<std::string> digest = may_pass_on || !want.sha256.empty() ? whole_digest(*file, shown) : "";
    if (!digest) return fail(digest.error());
    if (!want.sha256.empty() && want.sha256 == *digest) return CopyMessage{.op = Op::same};
    if (want.op == Op::compare) return CopyMessage{.op = Op::differs};
    const bool can_resume = want.offset > 0 && want.offset <= size &&
                            reader_.digest(file->fd.get(), want.offset, shown) == want.part_sha256;
    const std::uint64_t offset = can_resume ? want.offset : 0;
    if (may_pass_on) return CopyMessage{.op = Op::fetch, .offset = offset, .size = size, .sha256 = *digest};
    return send_contents(*file, want.id, offset, shown);
  }

  [[nodiscard]] std::string known_digest(const OpenedFile& file) const {
    return options_.digests != nullptr ? options_.digests->find(file.facts) : "";
  }

  Result<std::string> whole_digest(const OpenedFile& file, const std::string& shown) {
    if (std::string known = known_digest(file); !known.empty()) return known;
    Result<std::string> digest = reader_.digest(file.fd.get(), size_of_file(file.facts), shown);
    if (digest) remember(file, *digest);
    return digest;
  }

  void remember(const OpenedFile& file, const std::string& digest) const {
    if (options_.digests != nullptr && size_of_file(file.facts) >= min_passed_file)
      options_.digests->add(file.facts, digest);
  }

  Result<CopyMessage> send_contents(const OpenedFile& file, std::uint64_t id, std::uint64_t offset,
                                    const std::string& shown) {
    const std::uint64_t size = size_of_file(file.facts);
    const std::string known = known_digest(file);  // the receiver checks that the bytes still have it
    Sha256 sum;
    Result<void> sent = reader_.hash(file.fd.get(), offset, shown, sum);
    post({.op = Op::begin, .id = id, .offset = offset});
    if (sent)
      sent = reader_.read(file.fd.get(), offset, size, shown, [&](std::string_view piece) {
        if (known.empty()) sum.add(piece);
        return send_piece(id, piece);
      });
    if (!sent) return fail(sent.error());
    CopyMessage end{.op = Op::end, .size = size, .sha256 = known.empty() ? finish_as_hex(sum) : known};
    struct stat now{};
    if (::fstat(file.fd.get(), &now) != 0) return file_failure(shown, "reading");
    // Only reading it again tells a log that has grown from a file that was rewritten.
    const bool was_touched = version_of_file(now) != version_of_file(file.facts);
    if (was_touched && reader_.digest(file.fd.get(), size, shown) != end.sha256)
      return fail(Errc::conflict, shown_bytes(shown) + ": it was changed while it was read; copy it again");
    if (size_of_file(now) > size)
      end.text = fmt::format("the file grew while it was read; only its first {} bytes were copied", size);
    remember(file, end.sha256);
    return end;
  }

  Result<CopyMessage> send_stream(const OpenedFile& file, std::uint64_t id, const std::string& shown) {
    post({.op = Op::begin, .id = id});
    Sha256 sum;
    std::uint64_t size = 0;
    const Result<void> sent =
        reader_.read_stream(file.fd.get(), channel_.fd(), shown, [&](std::string_view piece) {
          size += piece.size();
          sum.add(piece);
          return send_piece(id, piece);
        });
    if (!sent) return fail(sent.error());
    return CopyMessage{.op = Op::end, .size = size, .sha256 = finish_as_hex(sum)};
  }

  Result<void> send_piece(std::uint64_t id, std::string_view piece) {
    channel_.queue_bulk(piece);
    limit_queue();
    listener_.on_bytes(piece.size(), false);
    if (broken_ || !open_.contains(id)) return fail(Errc::cancelled, "the receiver has given up");
    return {};
  }

  void post(const CopyMessage& message) {
    channel_.queue(message.to_value());
    limit_queue();
  }

  void limit_queue() {
    if (channel_.queued() < copy_piece_size / 4) return;
    exchange(false);
    while (!broken_ && channel_.queued() > 0) exchange(true);
  }

  /// Sends and receives what it can. It must do both at once, because the receiver does not read while it cannot send.
  void exchange(bool may_wait) {
    if (broken_) return;
    const bool had_output = channel_.queued() > 0;
    const Result<void> flushed = channel_.flush_some();
    const Result<bool> has_read = read_replies();  // also after a failure, for the receiver's own error
    if (!has_read || (!flushed && state_ != State::confirmed)) {
      broken_ = has_read ? flushed.error() : has_read.error();
      return;
    }
    const bool is_idle = may_wait && !*has_read && (channel_.queued() > 0 || !had_output);
    const auto events = static_cast<short>(channel_.queued() > 0 ? POLLIN | POLLOUT : POLLIN);
    std::array<pollfd, 2> watched{{{channel_.fd(), events, 0}, {options_.interrupt, POLLIN, 0}}};
    (void)::poll(watched.data(), watched.size(), is_idle ? -1 : 0);
    if (watched[1].revents != 0) broken_ = interrupted_error();
  }

  Result<bool> read_replies() {
    bool has_read = false;
    // Bounded, so that an interrupt is noticed however fast the replies come.
    for (std::size_t count = 0; count < 4 * max_open_offers && state_ != State::confirmed; ++count) {
      const auto frame = channel_.try_receive();
      if (!frame) return fail(frame.error());
      const std::optional<ChannelFrame>& whole = *frame;
      if (!whole) break;
      if (auto taken = take_reply(*whole); !taken) return fail(taken.error());
      has_read = true;
    }
    return has_read;
  }

  Result<void> take_reply(const ChannelFrame& frame) {
    if (frame.type == Channel::Type::end && state_ == State::ended) {
      state_ = State::confirmed;
      return {};
    }
    if (frame.type == Channel::Type::data && diff_.size() + frame.body.size() <= max_diff_text) {
      diff_ += frame.body;
      return {};
    }
    Result<CopyMessage> reply = CopyMessage::parse(frame);
    if (!reply) return fail(reply.error());
    switch (reply->op) {
      case Op::want:
      case Op::compare: return take_want(*std::move(reply));
      case Op::settled: open_.erase(reply->id); return {};
      case Op::progress: listener_.on_bytes(reply->size.value_or(0), true); return {};
      case Op::warning: listener_.on_warning(reply->text); return {};
      case Op::changed:
      case Op::unchanged:
      case Op::failed: listener_.on_result(*reply, std::exchange(diff_, {})); return {};
      default: return unexpected_copy_message();
    }
  }

  Result<void> take_want(CopyMessage want) {
    const auto found = open_.find(want.id);
    if (found == open_.end() || std::exchange(found->second.is_wanted, true))
      return unexpected_copy_message();
    wanted_.push_back(std::move(want));
    return {};
  }

  Channel& channel_;
  const SendOptions& options_;
  const CopyListener& listener_;
  TreeOffers& offers_;
  PieceReader reader_;
  State state_ = State::offering;
  std::optional<Error> broken_;  // the channel's error; unlike that of a file, it ends the copy
  std::map<std::uint64_t, Offered> open_;
  std::deque<CopyMessage> wanted_;
  std::string diff_;  // of the next result
};

}  // namespace

bool TreeOffers::read_ahead() {
  std::optional<SourceEntry> entry = tree_.next();
  if (!entry) return false;
  if (entry->offer.op == CopyMessage::Op::file) entry->offer.id = ++last_id_;
  ahead_.push_back({*std::move(entry)});
  return true;
}

std::string TreeOffers::first_frames() {
  std::string frames;
  while (read_ahead()) {
    const std::string offer = json::dump(ahead_.back().entry.offer.to_value());
    if (frames.size() + ChannelFrame::head_size + offer.size() > max_first_frames) break;
    append_channel_frame(frames, Channel::Type::message, offer);
    ahead_.back().is_sent = true;
  }
  return frames;
}

std::optional<TreeOffers::Next> TreeOffers::next() {
  if (ahead_.empty() && !read_ahead()) return std::nullopt;
  Next first = std::move(ahead_.front());
  ahead_.pop_front();
  return first;
}

Result<void> send_tree(Channel& channel, const SendOptions& options, const CopyListener& listener) {
  TreeOffers all(options.sources);
  return TreeSender(channel, options.offers != nullptr ? *options.offers : all, options, listener).run();
}

}  // namespace p2p
