package statestore

import "strconv"

// PutNumber queues a group whose one record is a number in decimal, such as the time of a revocation.
func (s *Store) PutNumber(table Table, group string, number int64) {
	s.Put(table, group, "", strconv.AppendInt(nil, number, 10))
}

// Numbers is Groups for a table that PutNumber has written.
func (s *Store) Numbers(table Table, visit func(group string, number int64)) error {
	return s.Groups(table, func(group string, records []Record) error {
		number, err := strconv.ParseInt(string(records[0].Value), 10, 64)
		if err == nil {
			visit(group, number)
		}
		return err
	})
}
