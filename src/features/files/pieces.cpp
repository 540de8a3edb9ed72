#include "files/pieces.hpp"

#include "files/file_names.hpp"

namespace p2p {
namespace {

/// While it hashes, the server sends an empty piece after so many, so that it is not taken for dead.
constexpr std::uint64_t pieces_between_signs = 64;

Result<void> serve_file(Channel& channel, TargetFolder& folder, PieceReader& reader,
                        const CopyMessage& request) {
  const Result<std::string> path = folder.place({.op = CopyMessage::Op::file, .path = request.path});
  if (!path) return fail(path.error());
  auto refusal =
      fail(Errc::conflict, shown_bytes(folder.full_path(*path)) + ": no readable file with this SHA-256");
  const Result<OpenedFile> file = folder.open_file(*path);
  if (!file || request.size != size_of_file(file->facts)) return refusal;
  const std::uint64_t size = size_of_file(file->facts);
  Sha256 sum;
  std::uint64_t pieces = 0;
  Result<void> done = reader.read(file->fd.get(), 0, size, *path, [&](std::string_view piece) {
    sum.add(piece);
    return ++pieces % pieces_between_signs == 0 ? channel.send(Channel::Type::data) : Result<void>();
  });
  if (!done || finish_as_hex(sum) != request.sha256) return refusal;
  done = reader.read(file->fd.get(), request.offset, size, *path,
                     [&](std::string_view piece) { return channel.send(Channel::Type::data, piece); });
  return done ? channel.send(Channel::Type::end) : done;
}

}  // namespace

Result<void> serve_pieces(Channel& channel, const CopyTarget& target) {
  TargetFolder folder(target, /*is_dry_run=*/true);
  PieceReader reader;
  while (true) {
    const Result<ChannelFrame> frame = channel.receive();
    const Result<CopyMessage> request = frame ? CopyMessage::parse(*frame) : fail(frame.error());
    if (!request) return fail(request.error());
    if (request->op != CopyMessage::Op::read) return unexpected_copy_message();
    if (auto served = serve_file(channel, folder, reader, *request); !served) return served;
  }
}

Result<void> fetch_pieces(Channel& channel, const std::string& path, const CopyMessage& order,
                          const PieceReader::OnPiece& on_piece) {
  const CopyMessage request{.op = CopyMessage::Op::read,
                            .path = path,
                            .offset = order.offset,
                            .size = order.size,
                            .sha256 = order.sha256};
  if (auto sent = channel.send(request.to_value()); !sent) return sent;
  const std::uint64_t size = order.size.value_or(0);
  std::uint64_t signs_left = size / copy_piece_size;
  for (std::uint64_t at = order.offset;;) {
    const Result<ChannelFrame> frame = channel.receive();
    if (!frame) return fail(frame.error());
    if (frame->type == Channel::Type::end && at == size) return {};
    if (frame->type == Channel::Type::error) return fail(frame->message().error());
    at += frame->body.size();
    if (frame->type != Channel::Type::data || at > size || (frame->body.empty() && signs_left-- == 0))
      return unexpected_copy_message();
    if (auto taken = on_piece(frame->body); !taken) return taken;
  }
}

}  // namespace p2p
