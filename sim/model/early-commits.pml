/*
 * Three voters that commit early and read by R50 to R53 of docs/spec/raft.md, as a model for Spin.
 * docs/design/consensus.md says what it assumes and leaves out. Names in backticks are those of
 * packages/raft/src/core.
 *
 * `npm run test:proof -- early-commit-model` runs all searches. To read a counterexample, run this in an empty folder:
 *
 *   cp PATH/early-commits.pml .
 *   spin -DTERMS=2 -DENTRIES=2 -DREMOVED=leaders_disk -a early-commits.pml
 *   gcc -O1 -DSAFETY -DNOREDUCE -o pan pan.c && ./pan
 *   spin -DTERMS=2 -DENTRIES=2 -DREMOVED=leaders_disk -t -p -g early-commits.pml
 */

#ifndef TERMS
#define TERMS 3 /* So many leaders are elected. */
#endif
#ifndef ENTRIES
#define ENTRIES 3 /* A log holds so many entries, including the empty one that begins each term. */
#endif
#ifndef EVERY_READ
#define EVERY_READ true /* If false, only the reads that could be stale are followed. */
#endif
#ifndef REMOVED
#define REMOVED nothing
#endif

/* The conditions that a search can remove, one at a time. sim/test/early-commit-removals.ts says what follows. */
mtype:Condition = {
  nothing,
  commit_before_confirming, request_of_follower, no_later_request, no_earlier_request,
  commit_before_announcing, leaders_disk, announcement, followers_disk, term_of_entry,
  bound_in_answer, bound_in_round, wait_for_bound, commit_caps_answer,
  commit_before_round, round_of_heartbeats,
  later_report, reported_index, report_of_disk, report_of_term, report_survives_restart
};
#define without(condition) (REMOVED == condition)

/* ---- Properties. Each is a variable, so that Spin prints its name when it is violated. ---- */

bool commitsAgree = true;        /* No two members commit different entries at one index. */
bool leadersAreComplete = true;  /* Whoever leads in a later term, or could be elected, has each committed entry. */
bool readsAreFresh = true;       /* A read's index covers all that any member had committed when the read began. */
bool readsAreCommitted = true;   /* An index that is given as a read index is committed. */

#define check(property, holds) property = (holds); assert(property)

/* ---- State ---- */

/* An entry is just its term. Index 0, and every index after the last, has term 0. */
typedef Log {
  byte last;
  byte termAt[ENTRIES + 1]
};

typedef Member {
  byte term;
  bool isLeader;
  Log log;
  Log disk;           /* After a truncation, this has the old entries until the next write. */
  byte durableIndex;  /* Log and disk agree up to here. */
  byte commitIndex
};

/*
 * The network holds no single messages, but the most that has been said in each term. A receiver may act on any part
 * of that at any time, or never, which covers loss, delay, repetition and reordering.
 */
typedef Term {
  byte leader;
  byte termStart;       /* The index of the leader's empty entry. */
  Log sent;             /* The leader's log, which may outlive the leader's own copy. */
  byte announcedTo[3];
  byte storedBy[3]      /* The last entry of this term that each follower has acknowledged. */
};

/* Reads don't affect each other or the log, so it is enough to follow one at a time. */
mtype:Stage = {
  requested,  /* A follower's request is on its way. */
  early,      /* The leader holds the read until it has committed in its term. */
  waiting     /* The read waits for a round of heartbeats. */
};
typedef Read {
  mtype:Stage stage;  /* 0 while there is no read. */
  byte term;          /* The term of the request, and then that of the leader that has queued it. */
  byte mustSee;       /* For the property only: how much was committed when the read began. */
  byte index;         /* The bound when the leader queued the read. */
  bool isRoundAnswered;
  bool hasReported[3];
  byte reported[3]
};

Member members[3];
Term terms[TERMS + 1];
byte latestTerm;
Read read;
Log committed; /* For the properties only: all that any member has ever committed. */

/* These carry nothing from one step to the next. Short names would collide with those in Spin's C code. */
hidden byte eachIndex, eachTerm, eachMember, target;

#define me                  _pid
#define left                ((me + 1) % 3)
#define right               ((me + 2) % 3)
#define my                  members[me]
#define myTerm              terms[my.term]
#define min(a, b)           ((a) < (b) -> (a) : (b))
#define max(a, b)           ((a) > (b) -> (a) : (b))
#define lastTermOf(member)  members[member].log.termAt[members[member].log.last]
#define isOnDisk(member)    (members[member].durableIndex == members[member].log.last)
#define isFollower          (my.term > 0 && myTerm.leader != me)
#define isLed(number)       (members[terms[number].leader].isLeader && members[terms[number].leader].term == number)
#define hasCommittedInTerm  (my.commitIndex >= myTerm.termStart)
#define ifInTerm(position)  (my.log.termAt[position] == my.term -> position : 0)

/* Logs that agree at an index agree before it (Raft §5.3), so one comparison is enough. */
#define agreeAt(one, other, position) (one.termAt[position] == other.termAt[position])

/* This is a macro because Spin can't pass part of a structure to an inline. */
#define copyLog(from, to, length) \
  for (eachIndex : 1 .. ENTRIES) { to.termAt[eachIndex] = (eachIndex <= length -> from.termAt[eachIndex] : 0) }; \
  to.last = length

/* ---- Forgetting. This merges states that differ only in what no step can read any more. ---- */

inline endRead() {
  for (eachMember : 0 .. 2) { read.hasReported[eachMember] = false; read.reported[eachMember] = 0 }
  read.stage = 0; read.term = 0; read.mustSee = 0; read.index = 0; read.isRoundAnswered = false
}

#define reachesOtherTerms (read.stage == requested && (without(no_later_request) || without(no_earlier_request)))

#define hasLeft(member, number) (members[(member) % 3].term > number)

inline forgetTerm(number) {
  if :: read.term == number && !reachesOtherTerms -> endRead() :: else fi;
  terms[number].termStart = 0;
  for (eachMember : 0 .. 2) {
    terms[number].storedBy[eachMember] = 0;
    if :: hasLeft(eachMember, number) -> terms[number].announcedTo[eachMember] = 0 :: else fi
  }
  if
  :: hasLeft(terms[number].leader + 1, number) && hasLeft(terms[number].leader + 2, number) ->
    copyLog(terms[number].sent, terms[number].sent, 0)
  :: else
  fi;
  if :: hasLeft(0, number) && hasLeft(1, number) && hasLeft(2, number) -> terms[number].leader = 0 :: else fi
}

inline forgetEndedTerms() {
  for (eachTerm : 1 .. latestTerm) {
    if :: !isLed(eachTerm) -> forgetTerm(eachTerm) :: else fi
  }
  skip /* Spin does not let a d_step end with a loop. */
}

/* ---- Plain Raft. A batch is a run of these steps, which move one entry each. ---- */

/*
 * Only a leader keeps its commit index. No rule below depends on a follower's, and a restart may take it back to 0 in
 * any case. The exception is the removal that puts it into reports.
 */
#define keepsCommitIndex (my.isLeader || without(report_survives_restart))

inline commitTo(position) {
  check(commitsAgree, agreeAt(my.log, committed, min(position, committed.last)));
  for (eachTerm : my.term + 1 .. latestTerm) {
    check(leadersAreComplete, agreeAt(my.log, terms[eachTerm].sent, position))
  }
  if :: position > committed.last -> copyLog(my.log, committed, position) :: else fi;
  if :: keepsCommitIndex -> my.commitIndex = position :: else fi
}

inline enterTerm(member, number) {
  members[member].term = number;
  members[member].isLeader = false;
  members[member].commitIndex = 0
}

inline appendAsLeader() {
  my.log.last++;
  my.log.termAt[my.log.last] = my.term;
  copyLog(my.log, myTerm.sent, my.log.last)
}

/* R2, R5: both votes count only once the logs are on disk. All members begin alike, so the first pair is fixed. */
#define canWinWith(voter) ( \
  isOnDisk(me) && isOnDisk(voter) && (latestTerm > 0 || (me == 0 && voter == 1)) && \
  (lastTermOf(me) > lastTermOf(voter) || \
    (lastTermOf(me) == lastTermOf(voter) && my.log.last >= members[voter].log.last)))

/* The property is checked even if the bounds leave no room for another term. */
inline winElection(voter) {
  canWinWith(voter) ->
  check(leadersAreComplete, agreeAt(my.log, committed, committed.last));
  if
  :: latestTerm < TERMS && my.log.last < ENTRIES ->
    latestTerm++;
    enterTerm(me, latestTerm);
    enterTerm(voter, latestTerm);
    my.isLeader = true;
    myTerm.leader = me;
    myTerm.termStart = my.log.last + 1;
    appendAsLeader();
    forgetEndedTerms()
  :: else
  fi
}

inline learnOfNextTerm() {
  my.term < latestTerm ->
  enterTerm(me, my.term + 1);
  forgetEndedTerms()
}

inline propose() {
  my.isLeader && my.log.last < ENTRIES ->
  appendAsLeader()
}

/* `acceptEntries`: the first entry that differs replaces the rest of the log. */
inline acceptEntry() {
  isFollower && !agreeAt(my.log, myTerm.sent, myTerm.sent.last) ->
  target = 1;
  do :: agreeAt(my.log, myTerm.sent, target) -> target++ :: else -> break od;
  copyLog(myTerm.sent, my.log, target);
  my.durableIndex = min(my.durableIndex, target - 1)
}

/* R2: a follower acknowledges an entry once it is on disk. */
inline writeEntry() {
  !isOnDisk(me) ->
  my.durableIndex++;
  copyLog(my.log, my.disk, my.durableIndex);
  if
  :: isFollower && isLed(my.term) -> myTerm.storedBy[me] = max(myTerm.storedBy[me], ifInTerm(my.durableIndex))
  :: else
  fi
}

/* R6, `maybeCommit`. This is a step of its own, so the leader may hear of an acknowledgement late. */
#define nextCommit max(my.commitIndex + 1, myTerm.termStart)
#define copiesOf(position) \
  ((my.durableIndex >= position) + (myTerm.storedBy[left] >= position) + (myTerm.storedBy[right] >= position))

inline commitAsLeader() {
  my.isLeader && copiesOf(nextCommit) >= 2 ->
  target = nextCommit;
  commitTo(target);
  /* `releaseEarly` takes the commit index for a bound, which is why R51 announces nothing before this commit. */
  if
  :: read.stage == early && read.term == my.term -> read.stage = waiting; read.index = my.commitIndex
  :: else
  fi
}

inline restart() {
  copyLog(my.disk, my.log, my.disk.last);
  my.durableIndex = my.disk.last;
  enterTerm(me, my.term);
  forgetEndedTerms()
}

/* ---- R51: early commits ---- */

/* `announce`. The code has further conditions, which only choose a good moment. Here any moment will do. */
#define announceable (without(leaders_disk) -> my.log.last : my.durableIndex)
#define nextAnnouncement(follower) (max(my.commitIndex, myTerm.announcedTo[follower]) + 1)

inline announceTo(follower) {
  my.isLeader &&
  (hasCommittedInTerm || without(commit_before_announcing)) &&  /* R51: not before a commit in its term */
  nextAnnouncement(follower) <= announceable ->                 /* R51: only what the leader's disk has */
  myTerm.announcedTo[follower] = nextAnnouncement(follower)
}

/* `commitAnnounced`. The follower may have missed later announcements, so it can stop at any lower index. */
#define isAnnounced(position) \
  (position <= myTerm.announcedTo[me] || (without(announcement) && myTerm.announcedTo[me] > 0))

inline commitEarly(position) {
  isFollower && position > my.commitIndex &&
  isAnnounced(position) &&                                                  /* R51: on the leader's disk */
  position <= (without(followers_disk) -> my.log.last : my.durableIndex) && /* R51: and on its own */
  (my.log.termAt[position] == my.term || without(term_of_entry)) ->         /* R51: of the current term */
  commitTo(position)
}

/* ---- R50, R52: a read reaches the leader ---- */

/* R52, `commitBoundOf` */
#define bound max(my.commitIndex, max(myTerm.announcedTo[left], myTerm.announcedTo[right]))

inline answerWith(position) {
  check(readsAreFresh, position >= read.mustSee);
  check(readsAreCommitted, position <= committed.last)
}

/* R50, `isConfirmedBy`: the leader has committed in its term, and the asker is another voter. */
#define isConfirmed(isOwn) \
  ((hasCommittedInTerm || without(commit_before_confirming)) && (!isOwn || without(request_of_follower)))

/* `handleReadIndexRequest` */
inline handleRequest(isOwn) {
  target = (without(bound_in_answer) -> my.commitIndex : bound);          /* R52 */
  if
  :: isConfirmed(isOwn) && (target == my.commitIndex || without(wait_for_bound)) ->
    answerWith(target);
    endRead()
  :: else ->
    /* R52: the asker uses a bound only once it has committed that far, so a bound need only be high enough. */
    if :: isConfirmed(isOwn) -> check(readsAreFresh, target >= read.mustSee) :: else fi;
    read.term = my.term;
    if
    :: hasCommittedInTerm || without(commit_before_round) ->              /* R13 */
      read.stage = waiting;
      read.index = (without(bound_in_round) -> my.commitIndex : bound)    /* R52 */
    :: else -> read.stage = early
    fi
  fi
}

/*
 * A leader never answers below the commit index that it had when the read began, and a later leader's first commit
 * covers all earlier ones. So a read can be stale only if it begins while some leader is behind, and a large search may
 * skip the others.
 */
#define isBehind(member) (members[member].isLeader && members[member].commitIndex < committed.last)
#define canBeginRead (read.stage == 0 && (EVERY_READ || isBehind(0) || isBehind(1) || isBehind(2)))

/* A read begins as its request is made. If it began earlier, or the request is a repetition, it has less to see. */
inline readOnLeader() {
  my.isLeader && canBeginRead ->
  read.mustSee = committed.last;
  handleRequest(true)
}

inline readOnFollower() {
  isFollower && isLed(my.term) && canBeginRead ->
  read.mustSee = committed.last;
  read.stage = requested;
  read.term = my.term
}

/* R50, `step`: the request was sent in the leader's term. It may reach any leader, not only the one it was sent to. */
#define isOfMyTerm ( \
  read.term == my.term || \
  (read.term > my.term && without(no_later_request)) || (read.term < my.term && without(no_earlier_request)))

inline receiveRequest() {
  my.isLeader && read.stage == requested && isOfMyTerm ->
  handleRequest(false)
}

/* ---- R53: the round of heartbeats, and its reports ---- */

/* R53, `durableInTerm`: what the follower's disk holds of this term. */
#define ownReport ( \
  without(report_of_disk) -> ifInTerm(my.log.last) : ( \
  without(report_of_term) -> my.durableIndex : ( \
  without(report_survives_restart) -> my.commitIndex : ifInTerm(my.durableIndex))))

/* `handleHeartbeatReply` counts no more of a report than was announced. */
#define report min(ownReport, myTerm.announcedTo[me])

#define isAskedInRound (isFollower && read.stage == waiting && read.term == my.term)

/* The reply to an append counts for the round, but has no report. */
inline answerAppend() {
  isAskedInRound && !read.isRoundAnswered ->
  read.isRoundAnswered = true
}

/* The leader keeps the highest report, so the first of the round is the one that lets a read through soonest. */
inline answerHeartbeat() {
  isAskedInRound && !read.hasReported[me] ->
  read.isRoundAnswered = true;
  read.hasReported[me] = true;
  read.reported[me] = report
}

/* R53: a report counts as an acknowledgement. That is news only if a removal has falsified the report. */
inline acknowledgeByReport() {
  isFollower && isLed(my.term) && report > myTerm.storedBy[me] ->
  myTerm.storedBy[me] = report
}

/* R53, `coversRead`: the follower was told nothing above the commit index, or has since reported no more than that. */
#define isCleared(follower) ( \
  myTerm.announcedTo[follower] <= my.commitIndex || \
  ((read.hasReported[follower] || without(later_report)) && \
    (read.reported[follower] <= my.commitIndex || without(reported_index))))

/* `answerReads` */
inline answerAfterRound() {
  my.isLeader && read.stage == waiting && read.term == my.term &&
  (read.isRoundAnswered || without(round_of_heartbeats)) &&                    /* R13 */
  (read.index <= my.commitIndex || (isCleared(left) && isCleared(right))) ->   /* R53 */
  target = (without(commit_caps_answer) -> read.index : min(read.index, my.commitIndex)); /* R52 */
  answerWith(target);
  endRead()
}

/* ---- Each member takes any step whose first condition holds, in any order. ---- */

active [3] proctype Voter() {
  do
  :: d_step { readOnLeader() }
  :: d_step { readOnFollower() }
  :: d_step { receiveRequest() }
  :: d_step { answerAppend() }
  :: d_step { answerHeartbeat() }
  :: d_step { answerAfterRound() }
  :: d_step { acknowledgeByReport() }
  :: d_step { announceTo(left) }
  :: d_step { announceTo(right) }
  :: d_step { commitEarly(1) }
  :: d_step { commitEarly(2) }
#if ENTRIES >= 3
  :: d_step { commitEarly(3) }
#endif
#if ENTRIES >= 4
  :: d_step { commitEarly(4) }
#endif
  :: d_step { commitAsLeader() }
  :: d_step { writeEntry() }
  :: d_step { acceptEntry() }
  :: d_step { propose() }
  :: d_step { learnOfNextTerm() }
  :: d_step { winElection(left) }
  :: d_step { winElection(right) }
  :: d_step { restart() }
  od
}

#if ENTRIES < 2 || ENTRIES > 4
#error "ENTRIES must be from 2 to 4"
#endif
