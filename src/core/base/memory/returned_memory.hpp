// When freed memory goes back to the system. A node that once passed on large results must not hold it for good, and
// one that does so all the time must not fetch each page anew: page faults would be three quarters of its work.
//
// * Normally blocks from 1 MiB on are mapped on their own and return when they are freed. By itself glibc would raise
//   that size with each such block, for good.
// * While many large buffers are freed, blocks of up to 8 MiB come from the heap, and up to 24 MiB of it stay.
// * After a second without any, and every ten seconds with them, the heap is trimmed. That also returns the pages between
//   small blocks that live on among the values of a large document.
//
// Global, like the heap.
#pragma once

namespace p2p {

/// For main(), before threads start.
void return_freed_memory() noexcept;

/// For empty_buffer. Any thread.
void count_large_buffer_freed() noexcept;

/// Called every second by one thread. Trimming takes some milliseconds, in which others cannot allocate.
void trim_heap_when_quiet() noexcept;

/// Each thread has a heap of its own, whose free end only it can give back: megabytes for each thread that once had
/// much to do. For a thread that has finished such work.
void trim_own_heap() noexcept;
/// The same, if trim_heap_when_quiet has trimmed since this thread last asked. Called every second by loops.
void trim_own_heap_when_due() noexcept;

}  // namespace p2p
