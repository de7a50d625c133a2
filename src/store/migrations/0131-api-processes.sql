-- The API processes that may have a stop which the database has not stored. A process deletes its row when it ends without one.
create table api_processes (
  id int primary key,                            -- random; also the key of its advisory locks
  machine text not null,
  has_stop boolean not null                      -- false proves nothing, because the write may have failed
);
